# Changes that break no user, by the released commit: see docs/design/api-gate.md.
