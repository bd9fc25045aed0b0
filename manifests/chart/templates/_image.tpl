{{/* drover.imageTag returns the tag of the images: the value, or the file that `make images` writes. Without both, it returns a tag that no
registry has, so that no old program runs. */}}
{{- define "drover.imageTag" -}}
{{- .Values.image.tag | default (.Files.Get "image-tag" | trim) | default "run-make-images" -}}
{{- end -}}

{{/* drover.check.imageTag compares the tag with the one that runs. It refuses an upgrade that would ignore a new build, and one that would lose
the tag. */}}
{{- define "drover.check.imageTag" }}
{{- $value := .Values.image.tag }}
{{- $built := .Files.Get "image-tag" | trim }}
{{- range $name := list "scheduler" "manager" "coordinator" "autoscaler" }}
{{- with lookup "apps/v1" "Deployment" $.Values.namespace (print "drover-" $name) }}
{{- $running := (index .spec.template.spec.containers 0).image | splitList ":" | last }}
{{- if and $built (eq $running $value) (ne $running $built) }}
{{- fail (printf "image.tag: %s: would keep the programs that run, but `make images` has built %s. To run that build, add --set image.tag= with no value. To keep the programs, delete the chart's file image-tag" $value $built) }}
{{- end }}
{{- if not (or $value $built (has $running (list "latest" "run-make-images"))) }}
{{- fail (printf "image.tag: is empty, and `make images` has not run for this copy of the chart. Run it, or keep the programs that run with --set image.tag=%s" $running) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
