package inputs

import (
	"errors"

	"github.com/spf13/cobra"
)

// Validation says what happens to unknown kinds, unknown fields and repeated fields.
type Validation int

// The values are those of kubectl's flag --validate.
const (
	ValidationStrict Validation = iota
	ValidationWarn
	ValidationIgnore
)

// AddFlag adds the flag --validate.
func (v *Validation) AddFlag(cmd *cobra.Command) {
	cmd.Flags().Var(v, "validate", "strict: unknown kinds and fields in manifests are errors; warn or ignore: they are skipped, as for a newer Kubernetes")
}

// Set implements pflag.Value.
func (v *Validation) Set(text string) error {
	switch text {
	case "strict", "true":
		*v = ValidationStrict
	case "warn":
		*v = ValidationWarn
	case "ignore", "false":
		*v = ValidationIgnore
	default:
		return errors.New("must be strict, warn or ignore")
	}
	return nil
}

func (v *Validation) String() string { return [...]string{"strict", "warn", "ignore"}[*v] }

// Type implements pflag.Value.
func (*Validation) Type() string { return "string" }
