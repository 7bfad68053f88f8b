// Declares the types and the reasons of the conditions of all kinds. Scripts and alerts depend on these values.
//
// Each reason stands for one remedy, and the condition's message gives the details. Users must learn every
// reason, so reuse an existing one if its remedy fits. A check in tests/tidy limits the number of reasons,
// and verifies that docs/reference/conditions.md explains exactly those that are declared here.
#pragma once

#include <string_view>

namespace dohle::reconcile {

inline constexpr char kReadyCondition[] = "Ready";
inline constexpr char kProgressingCondition[] = "Progressing";
inline constexpr char kDegradedCondition[] = "Degraded";
inline constexpr char kFaultTolerantCondition[] = "FaultTolerant";
inline constexpr char kBalancedCondition[] = "Balanced";
inline constexpr char kDiffersFromSpecCondition[] = "DiffersFromSpec";
inline constexpr char kRecordsLostCondition[] = "RecordsLost";
inline constexpr char kObjectStorageCondition[] = "ObjectStorageReady";
inline constexpr char kBackupCondition[] = "BackupReady";
inline constexpr char kLinkCondition[] = "LinkHealthy";
inline constexpr char kRestoredCondition[] = "Restored";
inline constexpr char kCertificatesReadyCondition[] = "CertificatesReady";
inline constexpr char kReconcilingCondition[] = "Reconciling";
inline constexpr char kStalledCondition[] = "Stalled";

// Nothing is wrong.
inline constexpr char kReasonReady[] = "Ready";
inline constexpr char kReasonServing[] = "Serving";
inline constexpr char kReasonHealthy[] = "Healthy";
inline constexpr char kReasonUpToDate[] = "UpToDate";
inline constexpr char kReasonRestoreComplete[] = "RestoreComplete";
inline constexpr char kReasonPromoted[] = "Promoted";
inline constexpr char kReasonReadOnly[] = "ReadOnly";

// The operator is at work.
inline constexpr char kReasonPending[] = "Pending";
inline constexpr char kReasonStarting[] = "Starting";
inline constexpr char kReasonStopping[] = "Stopping";
inline constexpr char kReasonDeleting[] = "Deleting";
inline constexpr char kReasonRestoring[] = "Restoring";
inline constexpr char kReasonMovingReplicas[] = "MovingReplicas";
inline constexpr char kReasonDrainingBrokers[] = "DrainingBrokers";
inline constexpr char kReasonRollingRestart[] = "RollingRestart";
inline constexpr char kReasonReplacingVolumes[] = "ReplacingVolumes";
inline constexpr char kReasonReplacingAuthority[] = "ReplacingAuthority";
inline constexpr char kReasonKeysPaused[] = "KeysPaused";

// The operator waits on purpose.
inline constexpr char kReasonWaitingForBrokers[] = "WaitingForBrokers";
inline constexpr char kReasonWaitingForWindow[] = "WaitingForWindow";
inline constexpr char kReasonWaitingForApproval[] = "WaitingForApproval";
inline constexpr char kReasonWaitingForLink[] = "WaitingForLink";
inline constexpr char kReasonPaused[] = "Paused";
inline constexpr char kReasonStopped[] = "Stopped";

// The operator does not know the state.
inline constexpr char kReasonNotObserved[] = "NotObserved";
inline constexpr char kReasonClusterNotReady[] = "ClusterNotReady";
inline constexpr char kReasonNamespaceIgnored[] = "NamespaceIgnored";

// The operator cannot follow the spec.
inline constexpr char kReasonInvalidSpec[] = "InvalidSpec";
inline constexpr char kReasonStepBlocked[] = "StepBlocked";
inline constexpr char kReasonStepFailed[] = "StepFailed";
inline constexpr char kReasonKafkaError[] = "KafkaError";
inline constexpr char kReasonClusterNotFound[] = "ClusterNotFound";
inline constexpr char kReasonResourceConflict[] = "ResourceConflict";
inline constexpr char kReasonAdoptionRefused[] = "AdoptionRefused";
inline constexpr char kReasonQuotaExceeded[] = "QuotaExceeded";
inline constexpr char kReasonGrowthBlocked[] = "GrowthBlocked";
inline constexpr char kReasonSecretUnusable[] = "SecretUnusable";
inline constexpr char kReasonAccessDenied[] = "AccessDenied";
inline constexpr char kReasonAwaitingRestore[] = "AwaitingRestore";

// The resource differs from its spec, but works.
inline constexpr char kReasonSettingKept[] = "SettingKept";
inline constexpr char kReasonSettingIgnored[] = "SettingIgnored";
inline constexpr char kReasonSettingOverridden[] = "SettingOverridden";
inline constexpr char kReasonExtraReplicas[] = "ExtraReplicas";

// A Pod, a Node or the network has a problem.
inline constexpr char kReasonImageUnavailable[] = "ImageUnavailable";
inline constexpr char kReasonUnschedulable[] = "Unschedulable";
inline constexpr char kReasonPodFailing[] = "PodFailing";
inline constexpr char kReasonOutOfMemory[] = "OutOfMemory";
inline constexpr char kReasonNodeDown[] = "NodeDown";
inline constexpr char kReasonBrokerUnreachable[] = "BrokerUnreachable";
inline constexpr char kReasonRackUnknown[] = "RackUnknown";
inline constexpr char kReasonCertificateUnusable[] = "CertificateUnusable";
inline constexpr char kReasonRouteNotReady[] = "RouteNotReady";

// A volume has a problem.
inline constexpr char kReasonVolumeFull[] = "VolumeFull";
inline constexpr char kReasonVolumeFailed[] = "VolumeFailed";
inline constexpr char kReasonVolumeNotProvisioned[] = "VolumeNotProvisioned";
inline constexpr char kReasonStorageClassUnusable[] = "StorageClassUnusable";
inline constexpr char kReasonClaimDeleted[] = "ClaimDeleted";
inline constexpr char kReasonForeignVolume[] = "ForeignVolume";
inline constexpr char kReasonDataDamaged[] = "DataDamaged";
inline constexpr char kReasonAllVolumesLost[] = "AllVolumesLost";

// Clients or records are affected or at risk.
inline constexpr char kReasonNoQuorum[] = "NoQuorum";
inline constexpr char kReasonQuorumLost[] = "QuorumLost";
inline constexpr char kReasonPartitionsOffline[] = "PartitionsOffline";
inline constexpr char kReasonPartitionsUnwritable[] = "PartitionsUnwritable";
inline constexpr char kReasonPartitionsUnderReplicated[] = "PartitionsUnderReplicated";
inline constexpr char kReasonPartitionsUnread[] = "PartitionsUnread";
inline constexpr char kReasonReplicasDamaged[] = "ReplicasDamaged";
inline constexpr char kReasonTransactionHanging[] = "TransactionHanging";
inline constexpr char kReasonRecordsLost[] = "RecordsLost";
inline constexpr char kReasonSinglePointOfFailure[] = "SinglePointOfFailure";

// The object store, the backup or the link has a problem.
inline constexpr char kReasonObjectStorageUnavailable[] = "ObjectStorageUnavailable";
inline constexpr char kReasonObjectStorageRequired[] = "ObjectStorageRequired";
inline constexpr char kReasonWrongBucket[] = "WrongBucket";
inline constexpr char kReasonArchiveDamaged[] = "ArchiveDamaged";
inline constexpr char kReasonRefillPending[] = "RefillPending";
inline constexpr char kReasonBackupIncomplete[] = "BackupIncomplete";
inline constexpr char kReasonBackupFailing[] = "BackupFailing";
inline constexpr char kReasonRestoreFailed[] = "RestoreFailed";
inline constexpr char kReasonPartiallyRestored[] = "PartiallyRestored";
inline constexpr char kReasonMirrorFailed[] = "MirrorFailed";

// A user sets this annotation on a Topic to approve a partition count, even if adding the partitions would
// harm a client.
inline constexpr std::string_view kApprovePartitionsAnnotation = "dohle.dev/approve-partitions";

}  // namespace dohle::reconcile
