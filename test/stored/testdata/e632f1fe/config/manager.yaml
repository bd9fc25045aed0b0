apiVersion: config.drover.sh/v1alpha1
kind: ManagerConfiguration
clusterID: east
autoscaler: {address: "autoscaler.example.com:9443"}
