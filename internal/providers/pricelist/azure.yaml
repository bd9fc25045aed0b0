# Azure, pay as you go, Linux, eastus, US dollars, 2026-06-18
# These are list prices. The first line is shown with every plan.
# Prices are from the table of Karpenter's provider for Azure; types with a price of Windows there are left out. Allocatable is estimated: the
# machine's memory less 2.5% for the system, and less what AKS documents to reserve, with 110 pods.
# availability: None marks earlier and burstable types: their nodes have a price, and no plan has more of them.
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: standard-d4as-v5, instanceType: Standard_D4as_v5, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.172, domains: &zones [{name: eastus-1, stock: 1000}, {name: eastus-2, stock: 1000}, {name: eastus-3, stock: 1000}]}
- {name: standard-d8as-v5, instanceType: Standard_D8as_v5, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.344, domains: *zones}
- {name: standard-d16as-v5, instanceType: Standard_D16as_v5, allocatable: {cpu: 15740m, memory: 61651Mi, pods: "110"}, cost: 0.688, domains: *zones}
- {name: standard-d32as-v5, instanceType: Standard_D32as_v5, allocatable: {cpu: 31580m, memory: 125549Mi, pods: "110"}, cost: 1.376, domains: *zones}
- {name: standard-d2s-v5, instanceType: Standard_D2s_v5, allocatable: {cpu: 1900m, memory: 5839Mi, pods: "110"}, cost: 0.096, domains: *zones}
- {name: standard-d4s-v5, instanceType: Standard_D4s_v5, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.192, domains: *zones}
- {name: standard-d8s-v5, instanceType: Standard_D8s_v5, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.384, domains: *zones}
- {name: standard-d16s-v5, instanceType: Standard_D16s_v5, allocatable: {cpu: 15740m, memory: 61651Mi, pods: "110"}, cost: 0.768, domains: *zones}
- {name: standard-d32s-v5, instanceType: Standard_D32s_v5, allocatable: {cpu: 31580m, memory: 125549Mi, pods: "110"}, cost: 1.536, domains: *zones}
- {name: standard-d64s-v5, instanceType: Standard_D64s_v5, allocatable: {cpu: 63260m, memory: 253344Mi, pods: "110"}, cost: 3.072, domains: *zones}
- {name: standard-d2as-v6, instanceType: Standard_D2as_v6, allocatable: {cpu: 1900m, memory: 5839Mi, pods: "110"}, cost: 0.0908, domains: *zones}
- {name: standard-d4as-v6, instanceType: Standard_D4as_v6, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.182, domains: *zones}
- {name: standard-d8as-v6, instanceType: Standard_D8as_v6, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.363, domains: *zones}
- {name: standard-d16as-v6, instanceType: Standard_D16as_v6, allocatable: {cpu: 15740m, memory: 61651Mi, pods: "110"}, cost: 0.726, domains: *zones}
- {name: standard-d32as-v6, instanceType: Standard_D32as_v6, allocatable: {cpu: 31580m, memory: 125549Mi, pods: "110"}, cost: 1.453, domains: *zones}
- {name: standard-d64as-v6, instanceType: Standard_D64as_v6, allocatable: {cpu: 63260m, memory: 253344Mi, pods: "110"}, cost: 2.906, domains: *zones}
- {name: standard-d2s-v6, instanceType: Standard_D2s_v6, allocatable: {cpu: 1900m, memory: 5839Mi, pods: "110"}, cost: 0.101, domains: *zones}
- {name: standard-d4s-v6, instanceType: Standard_D4s_v6, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.202, domains: *zones}
- {name: standard-d8s-v6, instanceType: Standard_D8s_v6, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.403, domains: *zones}
- {name: standard-d16s-v6, instanceType: Standard_D16s_v6, allocatable: {cpu: 15740m, memory: 61651Mi, pods: "110"}, cost: 0.806, domains: *zones}
- {name: standard-d32s-v6, instanceType: Standard_D32s_v6, allocatable: {cpu: 31580m, memory: 125549Mi, pods: "110"}, cost: 1.613, domains: *zones}
- {name: standard-d64s-v6, instanceType: Standard_D64s_v6, allocatable: {cpu: 63260m, memory: 253344Mi, pods: "110"}, cost: 3.226, domains: *zones}
- {name: standard-e2as-v5, instanceType: Standard_E2as_v5, allocatable: {cpu: 1900m, memory: 13728Mi, pods: "110"}, cost: 0.113, domains: *zones}
- {name: standard-e16as-v5, instanceType: Standard_E16as_v5, allocatable: {cpu: 15740m, memory: 125549Mi, pods: "110"}, cost: 0.904, domains: *zones}
- {name: standard-e2s-v5, instanceType: Standard_E2s_v5, allocatable: {cpu: 1900m, memory: 13728Mi, pods: "110"}, cost: 0.126, domains: *zones}
- {name: standard-e4s-v5, instanceType: Standard_E4s_v5, allocatable: {cpu: 3860m, memory: 29703Mi, pods: "110"}, cost: 0.252, domains: *zones}
- {name: standard-e8s-v5, instanceType: Standard_E8s_v5, allocatable: {cpu: 7820m, memory: 61651Mi, pods: "110"}, cost: 0.504, domains: *zones}
- {name: standard-e16s-v5, instanceType: Standard_E16s_v5, allocatable: {cpu: 15740m, memory: 125549Mi, pods: "110"}, cost: 1.008, domains: *zones}
- {name: standard-e32s-v5, instanceType: Standard_E32s_v5, allocatable: {cpu: 31580m, memory: 253344Mi, pods: "110"}, cost: 2.016, domains: *zones}
- {name: standard-e64s-v5, instanceType: Standard_E64s_v5, allocatable: {cpu: 63260m, memory: 508935Mi, pods: "110"}, cost: 4.032, domains: *zones}
- {name: standard-f2s-v2, instanceType: Standard_F2s_v2, allocatable: {cpu: 1900m, memory: 2869Mi, pods: "110"}, cost: 0.0846, domains: *zones}
- {name: standard-f4s-v2, instanceType: Standard_F4s_v2, allocatable: {cpu: 3860m, memory: 5839Mi, pods: "110"}, cost: 0.169, domains: *zones}
- {name: standard-f8s-v2, instanceType: Standard_F8s_v2, allocatable: {cpu: 7820m, memory: 13728Mi, pods: "110"}, cost: 0.338, domains: *zones}
- {name: standard-f16s-v2, instanceType: Standard_F16s_v2, allocatable: {cpu: 15740m, memory: 29703Mi, pods: "110"}, cost: 0.677, domains: *zones}
- {name: standard-f32s-v2, instanceType: Standard_F32s_v2, allocatable: {cpu: 31580m, memory: 61651Mi, pods: "110"}, cost: 1.353, domains: *zones}
- {name: standard-f64s-v2, instanceType: Standard_F64s_v2, allocatable: {cpu: 63260m, memory: 125549Mi, pods: "110"}, cost: 2.706, domains: *zones}
- {name: standard-d2ps-v5, instanceType: Standard_D2ps_v5, labels: &arm64 {kubernetes.io/arch: arm64}, allocatable: {cpu: 1900m, memory: 5839Mi, pods: "110"}, cost: 0.077, domains: *zones}
- {name: standard-d4ps-v5, instanceType: Standard_D4ps_v5, labels: *arm64, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.154, domains: *zones}
- {name: standard-d8ps-v5, instanceType: Standard_D8ps_v5, labels: *arm64, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.308, domains: *zones}
- {name: standard-d16ps-v5, instanceType: Standard_D16ps_v5, labels: *arm64, allocatable: {cpu: 15740m, memory: 61651Mi, pods: "110"}, cost: 0.616, domains: *zones}
- {name: standard-d32ps-v5, instanceType: Standard_D32ps_v5, labels: *arm64, allocatable: {cpu: 31580m, memory: 125549Mi, pods: "110"}, cost: 1.232, domains: *zones}
- {name: standard-nc4as-t4-v3, instanceType: Standard_NC4as_T4_v3, labels: {nvidia.com/gpu.product: Tesla-T4}, allocatable: {cpu: 3860m, memory: 25709Mi, pods: "110", nvidia.com/gpu: "1"}, cost: 0.526, domains: *zones}
- {name: standard-nc8as-t4-v3, instanceType: Standard_NC8as_T4_v3, labels: {nvidia.com/gpu.product: Tesla-T4}, allocatable: {cpu: 7820m, memory: 53664Mi, pods: "110", nvidia.com/gpu: "1"}, cost: 0.752, domains: *zones}
- {name: standard-nc16as-t4-v3, instanceType: Standard_NC16as_T4_v3, labels: {nvidia.com/gpu.product: Tesla-T4}, allocatable: {cpu: 15740m, memory: 107578Mi, pods: "110", nvidia.com/gpu: "1"}, cost: 1.204, domains: *zones}
- {name: standard-nc64as-t4-v3, instanceType: Standard_NC64as_T4_v3, labels: {nvidia.com/gpu.product: Tesla-T4}, allocatable: {cpu: 63260m, memory: 437050Mi, pods: "110", nvidia.com/gpu: "4"}, cost: 4.352, domains: *zones}
- {name: standard-nc24ads-a100-v4, instanceType: Standard_NC24ads_A100_v4, labels: {nvidia.com/gpu.product: NVIDIA-A100-80GB-PCIe}, allocatable: {cpu: 23660m, memory: 217402Mi, pods: "110", nvidia.com/gpu: "1"}, cost: 3.673, domains: *zones}
- {name: standard-nc48ads-a100-v4, instanceType: Standard_NC48ads_A100_v4, labels: {nvidia.com/gpu.product: NVIDIA-A100-80GB-PCIe}, allocatable: {cpu: 47420m, memory: 437050Mi, pods: "110", nvidia.com/gpu: "2"}, cost: 7.346, domains: *zones}
- {name: standard-nc96ads-a100-v4, instanceType: Standard_NC96ads_A100_v4, labels: {nvidia.com/gpu.product: NVIDIA-A100-80GB-PCIe}, allocatable: {cpu: 94940m, memory: 876346Mi, pods: "110", nvidia.com/gpu: "4"}, cost: 14.692, domains: *zones}
- {name: standard-nd96isr-h100-v5, instanceType: Standard_ND96isr_H100_v5, labels: {nvidia.com/gpu.product: NVIDIA-H100-80GB-HBM3}, allocatable: {cpu: 94940m, memory: 1894714Mi, pods: "110", nvidia.com/gpu: "8"}, cost: 98.32, domains: *zones}
- {name: standard-d2s-v3, instanceType: Standard_D2s_v3, allocatable: {cpu: 1900m, memory: 5839Mi, pods: "110"}, cost: 0.096, availability: None, domains: *zones}
- {name: standard-d4s-v3, instanceType: Standard_D4s_v3, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.192, availability: None, domains: *zones}
- {name: standard-d8s-v3, instanceType: Standard_D8s_v3, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.384, availability: None, domains: *zones}
- {name: standard-d16s-v3, instanceType: Standard_D16s_v3, allocatable: {cpu: 15740m, memory: 61651Mi, pods: "110"}, cost: 0.768, availability: None, domains: *zones}
- {name: standard-d32s-v3, instanceType: Standard_D32s_v3, allocatable: {cpu: 31580m, memory: 125549Mi, pods: "110"}, cost: 1.536, availability: None, domains: *zones}
- {name: standard-d2s-v4, instanceType: Standard_D2s_v4, allocatable: {cpu: 1900m, memory: 5839Mi, pods: "110"}, cost: 0.096, availability: None, domains: *zones}
- {name: standard-d4s-v4, instanceType: Standard_D4s_v4, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.192, availability: None, domains: *zones}
- {name: standard-d8s-v4, instanceType: Standard_D8s_v4, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.384, availability: None, domains: *zones}
- {name: standard-d16s-v4, instanceType: Standard_D16s_v4, allocatable: {cpu: 15740m, memory: 61651Mi, pods: "110"}, cost: 0.768, availability: None, domains: *zones}
- {name: standard-d32s-v4, instanceType: Standard_D32s_v4, allocatable: {cpu: 31580m, memory: 125549Mi, pods: "110"}, cost: 1.536, availability: None, domains: *zones}
- {name: standard-ds2-v2, instanceType: Standard_DS2_v2, allocatable: {cpu: 1900m, memory: 5096Mi, pods: "110"}, cost: 0.146, availability: None, domains: *zones}
- {name: standard-ds3-v2, instanceType: Standard_DS3_v2, allocatable: {cpu: 3860m, memory: 11731Mi, pods: "110"}, cost: 0.293, availability: None, domains: *zones}
- {name: standard-ds4-v2, instanceType: Standard_DS4_v2, allocatable: {cpu: 7820m, memory: 25709Mi, pods: "110"}, cost: 0.585, availability: None, domains: *zones}
- {name: standard-b2s, instanceType: Standard_B2s, allocatable: {cpu: 1900m, memory: 2869Mi, pods: "110"}, cost: 0.0416, availability: None, domains: *zones}
- {name: standard-b2ms, instanceType: Standard_B2ms, allocatable: {cpu: 1900m, memory: 5839Mi, pods: "110"}, cost: 0.0832, availability: None, domains: *zones}
- {name: standard-b4ms, instanceType: Standard_B4ms, allocatable: {cpu: 3860m, memory: 13728Mi, pods: "110"}, cost: 0.166, availability: None, domains: *zones}
- {name: standard-b8ms, instanceType: Standard_B8ms, allocatable: {cpu: 7820m, memory: 29703Mi, pods: "110"}, cost: 0.333, availability: None, domains: *zones}
