# The custom resources whose pods the simulator reads, and the other kinds of their groups. outlines.go explains the form.

# JobSet 0.12
jobset.x-k8s.io/v1alpha2 JobSet:
  coordinator:
  failurePolicy:
  managedBy:
  network:
  replicatedJobs: [{dependsOn, groupName, name, replicas, template: JobTemplateSpec}]
  startupPolicy:
  successPolicy:
  suspend:
  ttlSecondsAfterFinished:
  volumeClaimPolicies:

# LeaderWorkerSet 0.9
leaderworkerset.x-k8s.io/v1 LeaderWorkerSet:
  leaderWorkerTemplate:
    leaderTemplate: PodTemplateSpec
    persistentVolumeClaimRetentionPolicy:
    restartPolicy:
    size:
    subGroupPolicy:
    volumeClaimTemplates: [PersistentVolumeClaim]
    workerTemplate: PodTemplateSpec
  networkConfig:
  replicas:
  rolloutStrategy:
  startupPolicy:

# KubeRay 1.6
ray.io/v1 RayCluster: &rayCluster
  authOptions:
  autoscalerOptions: {env, envFrom, idleTimeoutSeconds, image, imagePullPolicy, resources: ResourceRequirements, securityContext, upscalingMode,
    version, volumeMounts}
  enableInTreeAutoscaling:
  gcsFaultToleranceOptions:
  # Older releases of KubeRay have replicas here.
  headGroupSpec: {enableIngress, headService, labels, rayStartParams, replicas, resources, serviceType, template: PodTemplateSpec}
  headServiceAnnotations:
  managedBy:
  rayVersion:
  suspend:
  upgradeStrategy:
  workerGroupSpecs:
  - {groupName, idleTimeoutSeconds, labels, maxReplicas, minReplicas, numOfHosts, rayStartParams, replicas, resources, scaleStrategy, suspend,
    template: PodTemplateSpec}
ray.io/v1 RayJob: &rayJob
  activeDeadlineSeconds:
  backoffLimit:
  clusterSelector:
  deletionStrategy:
  entrypoint:
  entrypointNumCpus:
  entrypointNumGpus:
  entrypointResources:
  jobId:
  managedBy:
  metadata:
  preRunningDeadlineSeconds:
  rayClusterSpec: *rayCluster
  runtimeEnvYAML:
  shutdownAfterJobFinishes:
  submissionMode:
  submitterConfig:
  submitterPodTemplate: PodTemplateSpec
  suspend:
  ttlSecondsAfterFinished:
ray.io/v1alpha1 RayCluster: *rayCluster
ray.io/v1alpha1 RayJob: *rayJob
ray.io/* RayCronJob:
ray.io/* RayService:

# Kubeflow's training operator 1.9, and the other parts of Kubeflow
kubeflow.org/v1 PyTorchJob:
  elasticPolicy:
  nprocPerNode:
  pytorchReplicaSpecs: {"*": {replicas, restartPolicy, template: PodTemplateSpec}}
  runPolicy: {activeDeadlineSeconds, backoffLimit, cleanPodPolicy, managedBy, schedulingPolicy, suspend, ttlSecondsAfterFinished}
kubeflow.org/* Experiment:
kubeflow.org/* JAXJob:
kubeflow.org/* MPIJob:
kubeflow.org/* MXJob:
kubeflow.org/* Notebook:
kubeflow.org/* PaddleJob:
kubeflow.org/* PodDefault:
kubeflow.org/* Profile:
kubeflow.org/* PVCViewer:
kubeflow.org/* ScheduledWorkflow:
kubeflow.org/* Suggestion:
kubeflow.org/* TFJob:
kubeflow.org/* Trial:
kubeflow.org/* Viewer:
kubeflow.org/* Workspace:
kubeflow.org/* WorkspaceKind:
kubeflow.org/* XGBoostJob:
