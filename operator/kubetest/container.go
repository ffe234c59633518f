package kubetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// imageUser is the USER of both images.
const imageUser = 65532

// container is what a runtime needs to start a process.
type container struct {
	Root, Hostname, IP string
	Mounts             []mount
	ReadOnly           bool
	User, Group        int
	Groups             []int
	Command, Env       []string
}

type mount struct {
	From, To string
	ReadOnly bool
}

// start starts the container. reason is kubelet's name for what keeps it from that.
func (w *worker) start(ctx context.Context) (reason string, err error) {
	if err := w.setUpVolumes(ctx); err != nil {
		return "ContainerCreating", err
	}
	program, known := w.Images[w.container.Image]
	if !known {
		return "ErrImagePull", fmt.Errorf("failed to pull image %q: not found", w.container.Image)
	}
	c, err := w.configure(ctx, program)
	if err != nil {
		return "CreateContainerConfigError", err
	}
	search := fmt.Sprintf("nameserver %s\nsearch %s.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n", Host, w.pod.Namespace)
	err = writeFiles(c.Root, 0o644, map[string][]byte{"etc/resolv.conf": []byte(search), "etc/ssl/certs/ca-certificates.crt": w.Roots})
	if err != nil {
		return "CreateContainerError", err
	}
	log, err := os.OpenFile(w.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return "CreateContainerError", err
	}
	defer log.Close()
	cmd, err := launch(c, log)
	if err != nil {
		return "RunContainerError", err
	}
	ended := make(chan int, 1)
	go func() {
		_ = cmd.Wait() // the code says it
		ended <- cmd.ProcessState.ExitCode()
	}()
	w.process, w.ended, w.probes = cmd.Process, ended, map[*corev1.Probe]*prober{}
	w.status.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	return "", nil
}

// configure translates the spec of the pod.
func (w *worker) configure(ctx context.Context, program string) (container, error) {
	entry := "/usr/bin/" + filepath.Base(program)
	pod, own := w.pod.Spec.SecurityContext, cmp.Or(w.container.SecurityContext, &corev1.SecurityContext{})
	c := container{Root: filepath.Join(w.dir(), "root"), Hostname: cmp.Or(w.pod.Spec.Hostname, w.pod.Name), IP: w.ip,
		Mounts:   append([]mount{{program, entry, true}, {"/dev/null", "/dev/null", false}}, w.mounts...),
		ReadOnly: *cmp.Or(own.ReadOnlyRootFilesystem, new(false)), Command: []string{entry},
		User:  int(*cmp.Or(own.RunAsUser, pod.RunAsUser, new(int64(imageUser)))),
		Group: int(*cmp.Or(own.RunAsGroup, pod.RunAsGroup, new(int64(0))))}
	if pod.FSGroup != nil {
		c.Groups = []int{int(*pod.FSGroup)}
	}
	if c.User == 0 && *cmp.Or(own.RunAsNonRoot, pod.RunAsNonRoot, new(false)) {
		return c, errors.New("container's runAsUser breaks non-root policy")
	}
	env, err := w.environment(ctx)
	for name, value := range env {
		c.Env = append(c.Env, name+"="+value)
	}
	if w.container.Command != nil {
		c.Command = nil
	}
	for _, arg := range append(w.container.Command, w.container.Args...) {
		c.Command = append(c.Command, expand(arg, env))
	}
	return c, err
}

func (w *worker) environment(ctx context.Context) (map[string]string, error) {
	env := map[string]string{"KUBERNETES_SERVICE_HOST": Host, "KUBERNETES_SERVICE_PORT": APIPort}
	for _, from := range w.container.EnvFrom {
		data, err := w.secret(ctx, from.SecretRef.Name)
		if err != nil {
			return nil, err
		}
		for name, value := range data {
			env[from.Prefix+name] = string(value)
		}
	}
	for _, one := range w.container.Env {
		switch {
		case one.ValueFrom == nil:
			env[one.Name] = expand(one.Value, env)
		case one.ValueFrom.FieldRef != nil:
			env[one.Name] = w.field(one.ValueFrom.FieldRef.FieldPath)
		case one.ValueFrom.SecretKeyRef != nil:
			data, err := w.secret(ctx, one.ValueFrom.SecretKeyRef.Name)
			if err != nil {
				return nil, err
			}
			env[one.Name] = string(data[one.ValueFrom.SecretKeyRef.Key])
		default:
			return nil, fmt.Errorf("package kubetest does not support the source of %s", one.Name)
		}
	}
	return env, nil
}

var reference = regexp.MustCompile(`\$\$|\$\([^)]*\)`)

// expand replaces $(NAME) if the variable exists, and $$ by $.
func expand(text string, env map[string]string) string {
	return reference.ReplaceAllStringFunc(text, func(found string) string {
		if found == "$$" {
			return "$"
		}
		if value, is := env[found[2:len(found)-1]]; is {
			return value
		}
		return found
	})
}

// field is the downward API.
func (w *worker) field(path string) string {
	path, key, _ := strings.Cut(strings.TrimSuffix(path, "']"), "['")
	return map[string]string{"metadata.name": w.pod.Name, "metadata.namespace": w.pod.Namespace, "metadata.labels": w.pod.Labels[key],
		"metadata.annotations": w.pod.Annotations[key]}[path]
}

func (w *worker) secret(ctx context.Context, name string) (map[string][]byte, error) {
	var secret corev1.Secret
	err := w.cached.Get(ctx, client.ObjectKey{Namespace: w.pod.Namespace, Name: name}, &secret)
	return secret.Data, err
}
