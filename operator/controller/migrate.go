package controller

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/operator/api/v1alpha1"
)

// A Hawser moves from its disk to a bucket in the steps of status.storage: OnDisk, Migrating, InBucket. Each step is stored before the
// operator acts on it. No broker runs while the Hawser is Migrating, so a Job that is complete has copied all records. The Job is deleted
// before that state begins, and before a broker runs on the disk again.

// Annotations of the Job.
const (
	destinationAnnotation = "hawser.io/destination"
	templateAnnotation    = "hawser.io/template"
)

// migrateRetries is how often Kubernetes repeats a failed copy, which continues where it stopped.
const migrateRetries = 3

func migrationOf(h *v1alpha1.Hawser, g given) *batchv1.Job {
	args := []string{"migrate", "to-bucket", "--data", dataDir}
	if isCluster(h) {
		args = append(args, "--node-id", "1")
	}
	if h.Spec.ConfigSecret != "" {
		args = append(args, "--config", configDir+"/"+configFile)
	}
	pod := withClaim(h, commandPodOf(h, g, migrateRole, append(args, setFlags(escaped(settings(alone(h), g)))...)))
	pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	job := &batchv1.Job{TypeMeta: metav1.TypeMeta{APIVersion: "batch/v1", Kind: "Job"}, ObjectMeta: roleMeta(h, migrateRole),
		Spec: batchv1.JobSpec{BackoffLimit: new(int32(migrateRetries)), Template: pod}}
	if b := h.Spec.Bucket; b != nil {
		text, _ := json.Marshal(pod) //nolint:errchkjson // the types of the Kubernetes API always encode
		job.Annotations = map[string]string{destinationAnnotation: digest([]byte(b.URL + " " + strings.Join(b.Etcd, ","))), templateAnnotation: digest(text)}
	}
	return job
}

// locate takes the next step between a disk and a bucket. Without working and err, status.storage is OnDisk or InBucket, as the spec wants it.
func (r *hawserReconciler) locate(ctx context.Context, h *v1alpha1.Hawser, g given) (working string, err error) {
	if h.Status.Storage == "" {
		now, err := r.statefulSet(ctx, h)
		if err != nil {
			return "", err
		}
		h.Status.Storage = v1alpha1.InBucket
		if h.Spec.Bucket == nil || hasDisk(now) && metav1.IsControlledBy(now, h) { // not that of a deleted Hawser with the same name
			h.Status.Storage = v1alpha1.OnDisk
		}
	}
	switch at, bucket := h.Status.Storage, h.Spec.Bucket != nil; {
	case at == v1alpha1.InBucket && !bucket:
		return "", problemf("Invalid", "the data is in a bucket, and the disk is outdated. Set bucket again")
	case at == v1alpha1.InBucket:
		return r.leaveDisk(ctx, h, g)
	case at == v1alpha1.Migrating && bucket:
		return r.migrate(ctx, h, g)
	case at == v1alpha1.OnDisk && !bucket:
		return "", nil
	}
	if working, err = r.endMigration(ctx, h, g); err != nil || working != "" {
		return working, err
	}
	if h.Spec.Bucket == nil {
		h.Status.Storage = v1alpha1.OnDisk
		return "the migration is canceled", nil
	}
	h.Status.Storage = v1alpha1.Migrating
	return "the migration is about to begin", nil
}

func (r *hawserReconciler) endMigration(ctx context.Context, h *v1alpha1.Hawser, g given) (working string, err error) {
	if err := r.remove(ctx, h, migrationOf(h, g)); err != nil {
		return "", err
	}
	return r.awaitEnd(ctx, h, roleLabels(h, migrateRole))
}

// migrate copies the disk into the bucket. The bucket takes over when the copy is complete, and the Hawser is not stopped.
func (r *hawserReconciler) migrate(ctx context.Context, h *v1alpha1.Hawser, g given) (working string, err error) {
	if working, err = r.stopBrokers(ctx, h, g); err != nil || working != "" {
		return working, err
	}
	if working, err = r.endTools(ctx, h, g); err != nil || working != "" {
		return working, err
	}
	want, job := migrationOf(h, g), &batchv1.Job{}
	if err := client.IgnoreNotFound(r.Uncached.Get(ctx, client.ObjectKeyFromObject(want), job)); err != nil {
		return "", err
	}
	same := func(name string) bool {
		return metav1.IsControlledBy(job, h) && job.Annotations[name] == want.Annotations[name]
	}
	switch complete := jobIs(job, batchv1.JobComplete) && same(destinationAnnotation); {
	case complete && h.Spec.Stopped:
		return "", problemf(migratedReason, "the bucket has a verified copy of the disk. To start the brokers on it, remove stopped. To stay on "+
			"the disk, remove bucket")
	case complete:
		h.Status.Storage = v1alpha1.InBucket
		return "the brokers are about to start on the bucket", nil
	case same(templateAnnotation):
		return r.copying(ctx, h, job)
	}
	if working, err = r.endMigration(ctx, h, g); err != nil || working != "" {
		return working, err
	}
	return "Job " + want.Name + " is starting", r.apply(ctx, h, want)
}

func jobIs(job *batchv1.Job, kind batchv1.JobConditionType) bool {
	return slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool { return c.Type == kind && c.Status == corev1.ConditionTrue })
}

// copying says how a Job that is not complete is doing.
func (r *hawserReconciler) copying(ctx context.Context, h *v1alpha1.Hawser, job *batchv1.Job) (working string, err error) {
	last, err := r.lastPod(ctx, h, migrateRole)
	if err != nil {
		return "", err
	}
	var trouble string
	if last.Status.Phase == corev1.PodFailed || last.Status.Phase == corev1.PodPending {
		trouble = " Its last pod: " + strings.TrimSuffix(troubleOf(last, "the copy"), ".") + "."
	}
	if phrase.IsAlreadyMigrated(trouble) {
		// The command advises to start the broker on that copy, because it cannot know that the disk was used since.
		trouble = " The destination has an earlier copy, which may lack newer records. Empty the prefix and etcd."
	}
	if jobIs(job, batchv1.JobFailed) {
		return "", problemf("MigrationFailed", "Job %s has failed, and the disk is unchanged.%s To try again, correct bucket or delete the Job. "+
			"To stay on the disk, remove bucket", job.Name, trouble)
	}
	return fmt.Sprintf("Job %s is copying the disk into the bucket.%s", job.Name, trouble), nil
}

// leaveDisk deletes what a migration has left, except the claim.
func (r *hawserReconciler) leaveDisk(ctx context.Context, h *v1alpha1.Hawser, g given) (working string, err error) {
	now, err := r.statefulSet(ctx, h)
	if err != nil || !hasDisk(now) || !metav1.IsControlledBy(now, h) {
		return "", err
	}
	if err := r.remove(ctx, h, migrationOf(h, g)); err != nil {
		return "", err
	}
	r.say(h, migratedReason, "the data is in the bucket. The claim %s stays until you delete it", claimName(h))
	return "the brokers are about to start on the bucket", r.remove(ctx, h, statefulSetOf(h, now.Spec))
}
