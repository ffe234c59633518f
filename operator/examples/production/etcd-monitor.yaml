apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: etcd
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: etcd}
  endpoints:
    - {port: metrics, interval: 15s}
---
# Hawser works without one member, so its own alerts would stay silent until the second one fails.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: etcd
spec:
  groups:
    - name: hawser-etcd
      rules:
        - alert: HawserEtcdMemberMissing
          expr: (sum(etcd_server_has_leader{namespace="streaming", service="etcd"}) or vector(0)) < 3
          for: 5m
          labels: {severity: warning, namespace: streaming}
          annotations:
            summary: 'Only {{ $value }} of the 3 members of etcd work'
            description: With fewer than 2, the brokers serve nothing. See the pods of the StatefulSet etcd.
