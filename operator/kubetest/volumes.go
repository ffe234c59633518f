package kubetest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func (w *worker) volumeDir(v corev1.Volume) string {
	if claim := v.PersistentVolumeClaim; claim != nil {
		return filepath.Join(w.Dir, "claims", w.pod.Namespace, claim.ClaimName)
	}
	return filepath.Join(w.dir(), "volumes", v.Name)
}

// setUpVolumes prepares the volumes once for each pod.
func (w *worker) setUpVolumes(ctx context.Context) error {
	if err := w.project(ctx); err != nil || w.mounts != nil {
		return err
	}
	mounts := []mount{}
	for _, v := range w.pod.Spec.Volumes {
		dir := w.volumeDir(v)
		err := os.MkdirAll(dir, 0o755)
		switch {
		case v.EmptyDir != nil:
			err = errors.Join(err, os.Chmod(dir, 0o777), w.giveToGroup(dir))
		case v.PersistentVolumeClaim != nil: // a new file system belongs to root
			err = errors.Join(err, os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700), w.giveToGroup(dir))
		}
		if err != nil {
			return err
		}
		for _, m := range w.container.VolumeMounts {
			if m.Name == v.Name {
				mounts = append(mounts, mount{dir, m.MountPath, m.ReadOnly || v.Secret != nil || v.DownwardAPI != nil})
			}
		}
	}
	if *cmp.Or(w.pod.Spec.AutomountServiceAccountToken, new(true)) {
		account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: w.pod.Namespace, Name: cmp.Or(w.pod.Spec.ServiceAccountName, "default")}}
		token := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
			BoundObjectRef: &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: w.pod.Name, UID: w.pod.UID}}}
		if err := w.api.SubResource("token").Create(ctx, account, token); err != nil {
			return err
		}
		dir := filepath.Join(w.dir(), "account")
		if err := writeFiles(dir, 0o644, map[string][]byte{"token": []byte(token.Status.Token), "ca.crt": w.apiCA, "namespace": []byte(w.pod.Namespace)}); err != nil {
			return err
		}
		mounts = append(mounts, mount{dir, "/var/run/secrets/kubernetes.io/serviceaccount", true})
	}
	w.mounts = mounts
	return nil
}

// giveToGroup applies fsGroup: the group owns every file and can read and write it, and new files inherit the group.
func (w *worker) giveToGroup(dir string) error {
	security := w.pod.Spec.SecurityContext
	if security.FSGroup == nil {
		return nil
	}
	const ofDirs = fs.ModeSetgid | 0o770
	root, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if policy := security.FSGroupChangePolicy; policy != nil && *policy == corev1.FSGroupChangeOnRootMismatch &&
		int64(root.Sys().(*syscall.Stat_t).Gid) == *security.FSGroup && root.Mode()&ofDirs == ofDirs {
		return nil
	}
	return filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		mode := info.Mode() | 0o660
		if info.IsDir() {
			mode |= ofDirs
		}
		return errors.Join(os.Lchown(path, -1, int(*security.FSGroup)), os.Chmod(path, mode))
	})
}

// project brings the files of Secrets and of the downward API up to date.
func (w *worker) project(ctx context.Context) error {
	for _, v := range w.pod.Spec.Volumes {
		var err error
		files := map[string][]byte{}
		switch {
		case v.Secret != nil:
			if files, err = w.secret(ctx, v.Secret.SecretName); err == nil {
				err = writeFiles(w.volumeDir(v), fs.FileMode(*v.Secret.DefaultMode), files)
			}
		case v.DownwardAPI != nil:
			for _, item := range v.DownwardAPI.Items {
				files[item.Path] = []byte(w.field(item.FieldRef.FieldPath))
			}
			err = writeFiles(w.volumeDir(v), fs.FileMode(*v.DownwardAPI.DefaultMode), files)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeFiles replaces the files that differ, each in one step.
func writeFiles(dir string, mode fs.FileMode, files map[string][]byte) error {
	for name, content := range files {
		path := filepath.Join(dir, name)
		if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, content) {
			continue
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path+"~", content, mode), os.Rename(path+"~", path)); err != nil {
			return err
		}
	}
	return nil
}
