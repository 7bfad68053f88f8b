// This program judges the health of Kubernetes objects with the engines that Argo CD and Flux use.
//
//	program ARGOCD_CM.yaml KUSTOMIZATION.yaml < objects.json
//
// It reads a sequence of JSON objects and prints one line of JSON with the verdicts for each of them.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/google/cel-go/cel"
	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/yaml"
)

type argoConfig struct {
	Data map[string]string `json:"data"`
}

type healthCheck struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	InProgress string `json:"inProgress"`
	Failed     string `json:"failed"`
	Current    string `json:"current"`
}

type kustomization struct {
	Spec struct {
		HealthCheckExprs []healthCheck `json:"healthCheckExprs"`
	} `json:"spec"`
}

type verdicts struct {
	Argo        string `json:"argo"`
	ArgoMessage string `json:"argoMessage"`
	Flux        string `json:"flux"`    // The result with healthCheckExprs.
	Kstatus     string `json:"kstatus"` // The result without them.
}

// toLua converts a decoded JSON value to a Lua value.
func toLua(state *lua.LState, value any) lua.LValue {
	switch typed := value.(type) {
	case bool:
		return lua.LBool(typed)
	case int64:
		return lua.LNumber(typed)
	case float64:
		return lua.LNumber(typed)
	case string:
		return lua.LString(typed)
	case []any:
		table := state.NewTable()
		for _, item := range typed {
			table.Append(toLua(state, item))
		}
		return table
	case map[string]any:
		table := state.NewTable()
		for key, item := range typed {
			table.RawSetString(key, toLua(state, item))
		}
		return table
	}
	return lua.LNil
}

// argoHealth runs the script for the object's kind. Argo CD does not load the string library by default, so
// this function does not load it either.
func argoHealth(config argoConfig, object *unstructured.Unstructured) (health, message string, err error) {
	key := "resource.customizations.health." + object.GroupVersionKind().Group + "_" + object.GetKind()
	script, found := config.Data[key]
	if !found {
		return "", "", fmt.Errorf("the ConfigMap has no key %s", key)
	}
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	for _, open := range []lua.LGFunction{lua.OpenBase, lua.OpenTable} {
		open(state)
	}
	state.SetGlobal("obj", toLua(state, object.Object))
	if err := state.DoString(script); err != nil {
		return "", "", err
	}
	result, isTable := state.Get(-1).(*lua.LTable)
	if !isTable {
		return "", "", fmt.Errorf("the script %s did not return a table", key)
	}
	return lua.LVAsString(result.RawGetString("status")), lua.LVAsString(result.RawGetString("message")), nil
}

// holds evaluates an expression whose variables are the top-level fields of the object.
func holds(expression string, object *unstructured.Unstructured) (bool, error) {
	environment, err := cel.NewEnv(cel.OptionalTypes(), cel.CrossTypeNumericComparisons(true))
	if err != nil {
		return false, err
	}
	tree, issues := environment.Parse(expression)
	if issues.Err() != nil {
		return false, issues.Err()
	}
	program, err := environment.Program(tree)
	if err != nil {
		return false, err
	}
	value, _, err := program.Eval(object.Object)
	if err != nil {
		return false, fmt.Errorf("%s: %w", expression, err)
	}
	result, isBool := value.Value().(bool)
	if !isBool {
		return false, fmt.Errorf("%s: the result is not a boolean", expression)
	}
	return result, nil
}

// fluxHealth follows the order that Flux documents: it compares the generations, and then the first of
// inProgress, failed and current that is true decides.
func fluxHealth(checks []healthCheck, object *unstructured.Unstructured) (status.Status, error) {
	observed, found, _ := unstructured.NestedInt64(object.Object, "status", "observedGeneration")
	if found && observed != object.GetGeneration() {
		return status.InProgressStatus, nil
	}
	for _, check := range checks {
		if check.APIVersion != object.GetAPIVersion() || check.Kind != object.GetKind() {
			continue
		}
		results := []status.Status{status.InProgressStatus, status.FailedStatus, status.CurrentStatus}
		for i, expression := range []string{check.InProgress, check.Failed, check.Current} {
			if expression == "" {
				continue
			}
			if matches, err := holds(expression, object); matches || err != nil {
				return results[i], err
			}
		}
		return status.InProgressStatus, nil
	}
	return "", fmt.Errorf("healthCheckExprs has no entry for %s", object.GetKind())
}

func judge(argo argoConfig, flux kustomization, object *unstructured.Unstructured) (verdicts, error) {
	health, message, argoErr := argoHealth(argo, object)
	custom, fluxErr := fluxHealth(flux.Spec.HealthCheckExprs, object)
	standard, kstatusErr := status.Compute(object)
	if err := errors.Join(argoErr, fluxErr, kstatusErr); err != nil {
		return verdicts{}, err
	}
	return verdicts{health, message, string(custom), string(standard.Status)}, nil
}

func readYAML(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return yaml.Unmarshal(text, into)
}

func run() error {
	if len(os.Args) != 3 {
		return errors.New("expected the paths of the ConfigMap for Argo CD and of the Kustomization for Flux")
	}
	var argo argoConfig
	var flux kustomization
	if err := errors.Join(readYAML(os.Args[1], &argo), readYAML(os.Args[2], &flux)); err != nil {
		return err
	}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var object unstructured.Unstructured
		if err := input.Decode(&object); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		result, err := judge(argo, flux, &object)
		if err != nil {
			return err
		}
		if err := output.Encode(result); err != nil {
			return err
		}
	}
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
