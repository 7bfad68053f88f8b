// This program validates the dashboard on its standard input against Grafana's schema. It prints the
// violations and exits with the code 1 if there are any.
//
// Grafana Labs generates the Go types of the Foundation SDK from the schemas of Grafana. Their strict decoders
// reject unknown fields, missing fields and wrong types, and Validate checks the ranges of values.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

// strictly calls a strict decoder. These decoders report success with an empty list of errors, which is not nil.
func strictly(decode func([]byte) error, text []byte) error {
	err := decode(text)
	if list, isList := err.(cog.BuildErrors); isList && len(list) == 0 {
		return nil
	}
	return err
}

// validatePanel covers what the SDK's decoder of a panel does not check. That decoder accepts any options for
// an unknown type of panel, and it decodes the field configuration leniently.
func validatePanel(kind string, fieldConfig json.RawMessage) error {
	if kind == "row" {
		return nil
	}
	if _, known := cog.ConfigForPanelcfgVariant(kind); !known {
		return fmt.Errorf("Grafana has no panel of the type %q", kind)
	}
	if fieldConfig == nil {
		return nil
	}
	return strictly(new(dashboard.FieldConfigSource).UnmarshalJSONStrict, fieldConfig)
}

func validate(text []byte) error {
	if err := strictly(new(dashboard.Dashboard).UnmarshalJSONStrict, text); err != nil {
		return err
	}
	// The strict decoder does not keep the panels, so Validate needs the result of the ordinary decoder.
	var decoded dashboard.Dashboard
	if err := json.Unmarshal(text, &decoded); err != nil {
		return err
	}
	var raw struct {
		Panels []struct {
			Type        string
			FieldConfig json.RawMessage
		}
	}
	violations := []error{decoded.Validate(), json.Unmarshal(text, &raw)}
	for i, panel := range raw.Panels {
		if err := validatePanel(panel.Type, panel.FieldConfig); err != nil {
			violations = append(violations, fmt.Errorf("panels[%d]: %w", i, err))
		}
	}
	return errors.Join(violations...)
}

func main() {
	plugins.RegisterDefaultPlugins()
	text, err := io.ReadAll(os.Stdin)
	if err == nil {
		err = validate(text)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
