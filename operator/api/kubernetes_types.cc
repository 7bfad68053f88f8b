#include "operator/api/kubernetes_types.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "lib/base/check.h"
#include "lib/base/text_list.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

struct KubernetesType {
  std::string_view name;
  // The fields, separated by spaces. Each is NAME:TYPE, or only NAME for a string. The name of a required field
  // ends with an exclamation mark.
  std::string_view fields;
};

// The end-to-end test embedded_types_match_kubernetes compares this table with the API server's own types.
constexpr KubernetesType kKubernetesTypes[] = {
    {"LocalObjectReference", "name"},
    {"ResourceRequirements", "limits:{}Quantity requests:{}Quantity claims:[]ResourceClaim"},
    {"ResourceClaim", "name! request"},
    {"LabelSelector", "matchLabels:{}string matchExpressions:[]LabelSelectorRequirement"},
    {"LabelSelectorRequirement", "key! operator!:In|NotIn|Exists|DoesNotExist values:[]string"},
    {"NetworkPolicyPeer", "podSelector:LabelSelector namespaceSelector:LabelSelector ipBlock:IPBlock"},
    {"IPBlock", "cidr! except:[]string"},

    // Scheduling.
    {"Toleration",
     "key operator:|Exists|Equal|Lt|Gt value effect:|NoSchedule|PreferNoSchedule|NoExecute "
     "tolerationSeconds:integer"},
    {"TopologySpreadConstraint",
     "maxSkew!:integer topologyKey! whenUnsatisfiable!:DoNotSchedule|ScheduleAnyway minDomains:integer "
     "labelSelector:LabelSelector matchLabelKeys:[]string nodeAffinityPolicy:Honor|Ignore "
     "nodeTaintsPolicy:Honor|Ignore"},
    {"Affinity", "nodeAffinity:NodeAffinity podAffinity:PodAffinity podAntiAffinity:PodAffinity"},
    {"NodeAffinity",
     "requiredDuringSchedulingIgnoredDuringExecution:NodeSelector "
     "preferredDuringSchedulingIgnoredDuringExecution:[]PreferredSchedulingTerm"},
    {"NodeSelector", "nodeSelectorTerms!:[]NodeSelectorTerm"},
    {"PreferredSchedulingTerm", "weight!:integer preference!:NodeSelectorTerm"},
    {"NodeSelectorTerm", "matchExpressions:[]NodeSelectorRequirement matchFields:[]NodeSelectorRequirement"},
    {"NodeSelectorRequirement", "key! operator!:In|NotIn|Exists|DoesNotExist|Gt|Lt values:[]string"},
    {"PodAffinity",
     "requiredDuringSchedulingIgnoredDuringExecution:[]PodAffinityTerm "
     "preferredDuringSchedulingIgnoredDuringExecution:[]WeightedPodAffinityTerm"},
    {"WeightedPodAffinityTerm", "weight!:integer podAffinityTerm!:PodAffinityTerm"},
    {"PodAffinityTerm",
     "topologyKey! labelSelector:LabelSelector namespaces:[]string namespaceSelector:LabelSelector "
     "matchLabelKeys:[]string mismatchLabelKeys:[]string"},

    // Security contexts.
    {"PodSecurityContext",
     "runAsUser:integer runAsGroup:integer runAsNonRoot:boolean fsGroup:integer fsGroupChangePolicy "
     "supplementalGroups:[]integer supplementalGroupsPolicy sysctls:[]NameAndValue seccompProfile:Profile "
     "appArmorProfile:Profile seLinuxOptions:SELinuxOptions seLinuxChangePolicy windowsOptions:object"},
    {"SecurityContext",
     "runAsUser:integer runAsGroup:integer runAsNonRoot:boolean privileged:boolean procMount "
     "allowPrivilegeEscalation:boolean readOnlyRootFilesystem:boolean capabilities:Capabilities "
     "seccompProfile:Profile appArmorProfile:Profile seLinuxOptions:SELinuxOptions windowsOptions:object"},
    {"Capabilities", "add:[]string drop:[]string"},
    {"Profile", "type!:RuntimeDefault|Localhost|Unconfined localhostProfile"},
    {"SELinuxOptions", "user role type level"},
    {"NameAndValue", "name! value!"},

    // Containers.
    {"Container",
     "name! image imagePullPolicy:Always|IfNotPresent|Never command:[]string args:[]string workingDir "
     "ports:[]ContainerPort env:[]EnvVar envFrom:[]EnvFromSource resources:ResourceRequirements "
     "resizePolicy:[]ContainerResizePolicy restartPolicy restartPolicyRules:[]object "
     "volumeMounts:[]VolumeMount volumeDevices:[]VolumeDevice securityContext:SecurityContext "
     "livenessProbe:Probe readinessProbe:Probe startupProbe:Probe lifecycle:Lifecycle "
     "terminationMessagePath terminationMessagePolicy stdin:boolean stdinOnce:boolean tty:boolean"},
    {"ContainerPort", "containerPort!:integer name protocol:TCP|UDP|SCTP hostIP hostPort:integer"},
    {"ContainerResizePolicy", "resourceName! restartPolicy!"},
    {"EnvVar", "name! value valueFrom:EnvVarSource"},
    {"EnvVarSource",
     "fieldRef:ObjectFieldSelector resourceFieldRef:ResourceFieldSelector configMapKeyRef:KeySelector "
     "secretKeyRef:KeySelector fileKeyRef:FileKeySelector"},
    {"ObjectFieldSelector", "fieldPath! apiVersion"},
    {"ResourceFieldSelector", "resource! containerName divisor:Quantity"},
    {"KeySelector", "key! name optional:boolean"},
    {"FileKeySelector", "key! path! volumeName! optional:boolean"},
    {"EnvFromSource", "prefix configMapRef:EnvSource secretRef:EnvSource"},
    {"EnvSource", "name optional:boolean"},
    {"VolumeMount",
     "name! mountPath! readOnly:boolean recursiveReadOnly subPath subPathExpr mountPropagation"},
    {"VolumeDevice", "name! devicePath!"},
    {"Probe",
     "exec:ExecAction httpGet:HTTPGetAction tcpSocket:TCPSocketAction grpc:GRPCAction "
     "initialDelaySeconds:integer periodSeconds:integer timeoutSeconds:integer successThreshold:integer "
     "failureThreshold:integer terminationGracePeriodSeconds:integer"},
    {"Lifecycle", "postStart:LifecycleHandler preStop:LifecycleHandler stopSignal"},
    {"LifecycleHandler", "exec:ExecAction httpGet:HTTPGetAction tcpSocket:TCPSocketAction sleep:SleepAction"},
    {"ExecAction", "command:[]string"},
    {"HTTPGetAction", "port!:IntOrString host path scheme:HTTP|HTTPS httpHeaders:[]NameAndValue"},
    {"TCPSocketAction", "port!:IntOrString host"},
    {"GRPCAction", "port!:integer service"},
    {"SleepAction", "seconds!:integer"},

    // Volumes. Kubernetes checks the content of the rare and the deprecated sources when it gets the Pod.
    {"Volume",
     "name! configMap:ConfigMapVolumeSource secret:SecretVolumeSource emptyDir:EmptyDirVolumeSource "
     "hostPath:HostPathVolumeSource persistentVolumeClaim:ClaimVolumeSource csi:CSIVolumeSource "
     "downwardAPI:DownwardAPIVolumeSource projected:ProjectedVolumeSource image:ImageVolumeSource "
     "nfs:NFSVolumeSource ephemeral:object fc:object iscsi:object awsElasticBlockStore:object "
     "azureDisk:object azureFile:object cephfs:object cinder:object flexVolume:object flocker:object "
     "gcePersistentDisk:object gitRepo:object glusterfs:object photonPersistentDisk:object rbd:object "
     "portworxVolume:object quobyte:object scaleIO:object storageos:object vsphereVolume:object"},
    {"ConfigMapVolumeSource", "name items:[]KeyToPath defaultMode:integer optional:boolean"},
    {"SecretVolumeSource", "secretName items:[]KeyToPath defaultMode:integer optional:boolean"},
    {"KeyToPath", "key! path! mode:integer"},
    {"EmptyDirVolumeSource", "medium sizeLimit:Quantity"},
    {"HostPathVolumeSource", "path! type"},
    {"ClaimVolumeSource", "claimName! readOnly:boolean"},
    {"CSIVolumeSource",
     "driver! fsType readOnly:boolean volumeAttributes:{}string nodePublishSecretRef:LocalObjectReference"},
    {"ImageVolumeSource", "reference pullPolicy"},
    {"NFSVolumeSource", "server! path! readOnly:boolean"},
    {"DownwardAPIVolumeSource", "items:[]DownwardAPIVolumeFile defaultMode:integer"},
    {"DownwardAPIVolumeFile",
     "path! fieldRef:ObjectFieldSelector resourceFieldRef:ResourceFieldSelector mode:integer"},
    {"ProjectedVolumeSource", "sources:[]VolumeProjection defaultMode:integer"},
    {"VolumeProjection",
     "configMap:KeyProjection secret:KeyProjection downwardAPI:DownwardAPIProjection "
     "serviceAccountToken:TokenProjection clusterTrustBundle:object podCertificate:object"},
    {"KeyProjection", "name items:[]KeyToPath optional:boolean"},
    {"DownwardAPIProjection", "items:[]DownwardAPIVolumeFile"},
    {"TokenProjection", "path! audience expirationSeconds:integer"}};

constexpr char kQuantityPattern[] =
    "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$";

Json SchemaOfFields(std::string_view fields) {
  Json schema = {{"type", "object"}};
  for (const std::string_view field : NonEmptyParts(fields, ' ')) {
    const size_t colon = field.find(':');
    std::string name(field.substr(0, colon));
    if (name.ends_with('!')) {
      name.pop_back();
      schema["required"].push_back(name);
    }
    schema["properties"][name] =
        SchemaOfType(colon == std::string_view::npos ? "string" : field.substr(colon + 1));
  }
  return schema;
}

}  // namespace

Json SchemaOfType(std::string_view type) {
  if (type.starts_with("[]")) return {{"type", "array"}, {"items", SchemaOfType(type.substr(2))}};
  if (type.starts_with("{}"))
    return {{"type", "object"}, {"additionalProperties", SchemaOfType(type.substr(2))}};
  if (type == "string" || type == "integer" || type == "boolean") return {{"type", type}};
  if (type == "object") return {{"type", type}, {"x-kubernetes-preserve-unknown-fields", true}};
  if (type == "IntOrString") return {{"x-kubernetes-int-or-string", true}};
  // A Pod accepts `cpu: 0.5`, which is neither an integer nor a string. The pattern applies only to strings.
  if (type == "Quantity")
    return {{"x-kubernetes-preserve-unknown-fields", true}, {"pattern", kQuantityPattern}};
  const std::vector<std::string> choices = absl::StrSplit(std::string(type), '|');
  if (choices.size() > 1) return {{"type", "string"}, {"enum", choices}};
  const auto* found = std::ranges::find(kKubernetesTypes, type, &KubernetesType::name);
  DOHLE_CHECK(found != std::end(kKubernetesTypes));
  return SchemaOfFields(found->fields);
}

}  // namespace dohle::api
