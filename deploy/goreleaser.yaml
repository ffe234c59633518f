# Programs, archives, packages and SBOMs of a release. scripts/dist sets the variables, and removes the targets that it was not asked for.
version: 2
project_name: hawser
env: [CGO_ENABLED=0]
snapshot:
  version_template: "{{ .Env.RELEASE }}"
checksum:
  disable: true # scripts/dist has more files

builds:
  - id: hawser
    main: ./cmd/hawser
    flags: [-trimpath]
    ldflags: ["-s -w -X main.version={{ .Env.VERSION }}"]
    mod_timestamp: "{{ .Env.SOURCE_DATE_EPOCH }}"
    targets:
      - linux_amd64
      - linux_arm64
      - darwin_amd64
      - darwin_arm64
    hooks:
      post: ['scripts/image "{{ .Path }}" {{ .Os }} {{ .Arch }}']
  - id: operator
    dir: operator
    main: ./cmd/hawser-operator
    binary: hawser-operator
    flags: [-trimpath]
    ldflags: [-s -w]
    targets:
      - linux_amd64
      - linux_arm64
    hooks:
      post: ['scripts/image "{{ .Path }}" {{ .Os }} {{ .Arch }}']
  - id: provider
    dir: terraform
    main: ./cmd/terraform-provider-hawser
    binary: "terraform-provider-hawser_v{{ .Version }}"
    flags: [-trimpath]
    ldflags: ["-s -w -X main.version={{ .Version }}"]
    mod_timestamp: "{{ .Env.SOURCE_DATE_EPOCH }}"
    targets:
      - linux_amd64
      - linux_arm64
      - darwin_amd64
      - darwin_arm64

archives:
  - id: hawser
    ids: [hawser]
    files:
      - LICENSE
      - README.md
      - CHANGELOG.md
      - docs
      - {src: deploy/systemd/hawser.service, strip_parent: true}
      - {src: "{{ .Env.WORK }}/man/*", dst: man1, strip_parent: true}
  - id: provider
    ids: [provider]
    formats: [zip]
    name_template: "terraform-provider-hawser_{{ .Version }}_{{ .Os }}_{{ .Arch }}" # as registries and mirrors expect it
    files: [LICENSE]

sboms:
  - artifacts: binary
    documents: ['{{ replace .Binary (print "_v" .Version) "" }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}.spdx.json']
    env: [SYFT_CHECK_FOR_APP_UPDATE=false]

nfpms:
  - ids: [hawser]
    formats: [deb]
    file_name_template: "hawser_{{ .Version }}_{{ .Arch }}"
    section: net
    priority: optional
    maintainer: The Hawser project <hawser@hawser.invalid>
    description: |
      Kafka-compatible broker with cluster links
      Mirror topics are read-only, byte-for-byte copies of topics of any Kafka cluster,
      at the same offsets, with no worker cluster beside the brokers.
    license: Apache-2.0
    dependencies: [adduser]
    recommends: [ca-certificates]
    contents:
      - {src: /usr/bin/hawser, dst: /usr/bin/kafka-mirrors, type: symlink}
      - {src: /usr/bin/hawser, dst: /usr/bin/kafka-cluster-links, type: symlink}
      - {src: deploy/systemd/hawser.service, dst: /usr/lib/systemd/system/hawser.service}
      # Both files can hold passwords. postinstall gives the user hawser access.
      - {dst: /etc/hawser, type: dir, file_info: {mode: 0750}}
      - {src: deploy/debian/hawser.properties, dst: /etc/hawser/hawser.properties, type: "config|noreplace", file_info: {mode: 0640}}
      - {src: deploy/debian/default, dst: /etc/default/hawser, type: "config|noreplace", file_info: {mode: 0640}}
      - {src: "{{ .Env.WORK }}/man", dst: /usr/share/man/man1, type: tree}
      - {src: "{{ .Env.WORK }}/completion", dst: /usr/share/bash-completion/completions/hawser}
      - {src: LICENSE, dst: /usr/share/doc/hawser/copyright}
      - {src: README.md, dst: /usr/share/doc/hawser/README.md}
      - {src: CHANGELOG.md, dst: /usr/share/doc/hawser/CHANGELOG.md}
      - {src: docs, dst: /usr/share/doc/hawser/docs, type: tree}
      # hawser.properties names this path, and an upgrade does not replace that file.
      - {src: /usr/share/doc/hawser/docs/config.md, dst: /usr/share/doc/hawser/config.md, type: symlink}
      - {src: deploy/prometheus/alerts.yml, dst: /usr/share/doc/hawser/alerts.yml}
      - {src: deploy/grafana/hawser.json, dst: /usr/share/doc/hawser/grafana-dashboard.json}
    scripts:
      postinstall: deploy/debian/postinstall
      preremove: deploy/debian/preremove
