version: "2"
run:
  timeout: 75m # in .ci/run it gets only the time that tests leave
  modules-download-mode: readonly
linters:
  default: standard
  disable:
    - govet # `make test` runs it
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errorlint
    - misspell
    - nolintlint
    - revive
    - unconvert
    - usestdlibvars
    - wastedassign
  settings:
    depguard:
      rules:
        all:
          deny:
            - pkg: github.com/go-logr/logr/testr
              desc: a manager still logs after Start has returned; k8s.io/klog/v2/ktesting stops with the test
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments: ["disableStutteringCheck"]
        - name: package-comments
        - name: error-naming
        - name: error-strings
        - name: receiver-naming
        - name: unused-parameter
          disabled: true
    errcheck:
      exclude-functions:
        - fmt.Fprintf
        - fmt.Fprintln
        - fmt.Fprint
  exclusions:
    generated: strict
    rules:
      - path: _test\.go
        linters: [errcheck, revive]
      # Closing what was only read, or what is being given up, has no error worth handling.
      - linters: [errcheck]
        text: "Error return value of `.*Close` is not checked"
      # A block of constants reads better with a sentence for each than with each name repeated.
      - linters: [revive]
        text: "comment on exported (const|var) .* should be of the form"
formatters:
  enable:
    - gofmt
    - goimports
  settings:
    goimports:
      local-prefixes: [github.com/drover-sh/drover]
