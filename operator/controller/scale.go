package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/hawserio/hawser/operator/api/v1alpha1"
	"github.com/hawserio/hawser/rest/api"
)

// runCluster runs brokers that share a bucket. Before the StatefulSet shrinks, the brokers that leave are drained. Afterwards they are
// removed from the cluster. status.leaving has them from before the first step until after the last one.
func (r *hawserReconciler) runCluster(ctx context.Context, h *v1alpha1.Hawser, pod corev1.PodTemplateSpec) (working string, err error) {
	// The broker of a Hawser that had no replicas before becomes broker 1.
	if err := errors.Join(r.remove(ctx, h, deploymentOf(h, pod)), r.apply(ctx, h, budgetOf(h))); err != nil {
		return "", err
	}
	now, err := r.statefulSet(ctx, h)
	if err != nil {
		return "", err
	}
	size, want := sizeOf(now), *h.Spec.Replicas
	var draining string
	var failed error // it must not keep a corrected spec from reaching the pods
	if size > want {
		draining, failed = r.drain(ctx, h, now)
	}
	if draining == "" && failed == nil {
		size = want
	}
	set := clusterSetOf(h, pod, size)
	if err := r.apply(ctx, h, set); err != nil {
		return "", err
	}
	working, err = r.tend(ctx, h, set)
	if err = cmp.Or(err, failed); err != nil || draining != "" || working != "" {
		return cmp.Or(draining, working), err
	}
	return "", r.settle(ctx, h)
}

// drain moves the partitions off the brokers that leave. working is empty when they can be stopped.
func (r *hawserReconciler) drain(ctx context.Context, h *v1alpha1.Hawser, set *appsv1.StatefulSet) (working string, err error) {
	want := *h.Spec.Replicas
	for id := want + 1; id <= sizeOf(set); id++ {
		if !slices.Contains(h.Status.Leaving, id) {
			h.Status.Leaving, working = append(h.Status.Leaving, id), "brokers are about to be drained"
		}
	}
	if working != "" {
		return working, nil // the decision is stored first
	}
	pods, err := r.brokers(ctx, h, set.Status.UpdateRevision)
	if err != nil || !slices.ContainsFunc(pods, func(b broker) bool { return b.id > want && b.ready }) {
		return "", err // pods that do not run have nothing to hand over
	}
	c, err := r.connect(ctx, h)
	if err != nil {
		return "", err
	}
	running, err := c.Brokers(ctx)
	if err != nil {
		return "", err
	}
	// Brokers that stay after all take partitions again. Otherwise, none might be left to take those of the others.
	for _, id := range h.Status.Leaving {
		if id <= want {
			if err := c.UndrainBroker(ctx, id); err != nil {
				return "", err
			}
		}
	}
	drain, working := nextDrain(running, want)
	for _, id := range drain {
		if err := c.DrainBroker(ctx, id); err != nil {
			return "", fmt.Errorf("drain broker %d: %w", id, err)
		}
		r.say(h, "Draining", "broker %d gives its partitions to the others", id)
	}
	return working, nil
}

// nextDrain decides which brokers to drain now, and says what the removal of the brokers above want waits for.
func nextDrain(running []api.Broker, want int32) (drain []int32, working string) {
	if !slices.ContainsFunc(running, func(b api.Broker) bool { return b.BrokerID <= want && b.State == "RUNNING" }) {
		return nil, "no broker can take the partitions of those that leave. Start or undrain a broker that stays"
	}
	for _, b := range running {
		if b.BrokerID <= want || b.State == "DRAINED" {
			continue
		}
		working = fmt.Sprintf("broker %d is being drained", b.BrokerID)
		if b.State == "RUNNING" {
			drain = append(drain, b.BrokerID)
		}
	}
	return drain, working
}

// settle removes the brokers that have left from the cluster, and undrains those that stay after all.
func (r *hawserReconciler) settle(ctx context.Context, h *v1alpha1.Hawser) error {
	if len(h.Status.Leaving) == 0 {
		return nil
	}
	c, err := r.connect(ctx, h)
	if err != nil {
		return err
	}
	for _, id := range h.Status.Leaving {
		if id <= *h.Spec.Replicas {
			err = c.UndrainBroker(ctx, id)
		} else if err = c.RemoveBroker(ctx, id); err == nil {
			r.say(h, "Removed", "removed broker %d from the cluster", id)
		}
		if err != nil {
			return fmt.Errorf("finish the scale-down of broker %d: %w", id, err)
		}
	}
	h.Status.Leaving = nil
	return nil
}
