// Declares the types and the reasons of all conditions. Scripts and alerts depend on these values. tests/tidy checks
// that docs/reference/conditions.md explains exactly these.
#pragma once

namespace dohle::reconcile {

inline constexpr char kReadyCondition[] = "Ready";
inline constexpr char kProgressingCondition[] = "Progressing";
inline constexpr char kDegradedCondition[] = "Degraded";
inline constexpr char kFaultTolerantCondition[] = "FaultTolerant";
inline constexpr char kBalancedCondition[] = "Balanced";
inline constexpr char kRecordsLost[] = "RecordsLost";
inline constexpr char kTransactionHangingCondition[] = "TransactionHanging";
inline constexpr char kObjectStorageCondition[] = "ObjectStorageReady";
inline constexpr char kBackupCondition[] = "BackupReady";
inline constexpr char kLinkCondition[] = "LinkHealthy";
inline constexpr char kRestoredCondition[] = "Restored";
inline constexpr char kCertificatesReadyCondition[] = "CertificatesReady";
// A Cluster has this one for as long as it may have routes, so that a restarted operator finds obsolete ones.
inline constexpr char kRoutesReadyCondition[] = "RoutesReady";
inline constexpr char kIgnoredFieldsCondition[] = "FieldsIgnored";
inline constexpr char kSecurityPendingCondition[] = "SecurityPending";
inline constexpr char kUnknownConfigCondition[] = "UnknownConfig";
inline constexpr char kThrottleOverriddenCondition[] = "ThrottleOverridden";
inline constexpr char kRewrittenCondition[] = "ObjectsRewritten";
inline constexpr char kConfigKeptCondition[] = "ConfigKept";
inline constexpr char kMaintenancePendingCondition[] = "MaintenancePending";
inline constexpr char kReconcilingCondition[] = "Reconciling";
inline constexpr char kStalledCondition[] = "Stalled";
inline constexpr char kGrowthBlockedCondition[] = "GrowthBlocked";
inline constexpr char kGrowthIneffectiveCondition[] = "GrowthIneffective";
inline constexpr char kMirrorCondition[] = "Mirror";

// Reasons of a Cluster during normal operation.
inline constexpr char kReasonReady[] = "AllBrokersReady";
inline constexpr char kReasonServing[] = "Serving";
inline constexpr char kReasonUpToDate[] = "UpToDate";
inline constexpr char kReasonStarting[] = "Starting";
inline constexpr char kReasonPending[] = "StepsPending";
inline constexpr char kReasonWaiting[] = "WaitingForBrokers";
inline constexpr char kReasonCatchingUp[] = "ReplicasCatchingUp";
inline constexpr char kReasonWaitingForWindow[] = "WaitingForWindow";
inline constexpr char kReasonWaitingToBalance[] = "WaitingToBalance";
inline constexpr char kReasonWaitingForApproval[] = "WaitingForApproval";
inline constexpr char kReasonNoMovesLeft[] = "NoMovesLeft";
inline constexpr char kReasonNotCompared[] = "NotCompared";
inline constexpr char kReasonPaused[] = "Paused";
inline constexpr char kReasonHealthy[] = "Healthy";
inline constexpr char kReasonHibernated[] = "Hibernated";
inline constexpr char kReasonFenced[] = "Fenced";
inline constexpr char kReasonDeleting[] = "Deleting";
inline constexpr char kReasonNotObserved[] = "NotObserved";
inline constexpr char kReasonWritesInterrupted[] = "WritesInterrupted";

// The stages of long operations.
inline constexpr char kReasonRestoring[] = "Restoring";
inline constexpr char kReasonStartingBrokers[] = "StartingBrokers";
inline constexpr char kReasonMovingReplicas[] = "MovingReplicas";
inline constexpr char kReasonDrainingBrokers[] = "DrainingBrokers";
inline constexpr char kReasonRollingRestart[] = "RollingRestart";
inline constexpr char kReasonReplacingVolumes[] = "ReplacingVolumes";
inline constexpr char kReasonHibernating[] = "Hibernating";

// Reasons that need attention. kRecordsLost is one too.
inline constexpr char kReasonInvalid[] = "InvalidSpec";
inline constexpr char kReasonBlocked[] = "StepBlocked";
inline constexpr char kReasonStepFailed[] = "StepFailed";
inline constexpr char kReasonImageUnavailable[] = "ImageUnavailable";
inline constexpr char kReasonUnschedulable[] = "Unschedulable";
inline constexpr char kReasonZoneUnavailable[] = "ZoneUnavailable";
inline constexpr char kReasonContainerFailed[] = "ContainerFailed";
inline constexpr char kReasonSidecarCrashLooping[] = "SidecarCrashLooping";
inline constexpr char kReasonOutOfMemory[] = "OutOfMemory";
inline constexpr char kReasonNodeDown[] = "NodeDown";
inline constexpr char kReasonZoneDown[] = "ZoneDown";
inline constexpr char kReasonNoQuorum[] = "NoQuorum";
inline constexpr char kReasonStartOverdue[] = "StartOverdue";
inline constexpr char kReasonUnreachable[] = "BrokerUnreachable";
inline constexpr char kReasonBrokerCrashLooping[] = "BrokerCrashLooping";
inline constexpr char kReasonBrokerHung[] = "BrokerHung";
inline constexpr char kReasonPodStuckTerminating[] = "PodStuckTerminating";
inline constexpr char kReasonNodeLost[] = "NodeLost";
inline constexpr char kReasonAwaitingRestore[] = "AwaitingRestore";
inline constexpr char kReasonForeignVolume[] = "ForeignVolume";
inline constexpr char kReasonDiskFailed[] = "DiskFailed";
inline constexpr char kReasonVolumeLost[] = "VolumeLost";
inline constexpr char kReasonRepeatedVolumeFailure[] = "RepeatedVolumeFailure";
inline constexpr char kReasonVolumeUnwritable[] = "VolumeUnwritable";
inline constexpr char kReasonReplicasDamaged[] = "ReplicasDamaged";
inline constexpr char kReasonDataDamaged[] = "DataDamaged";
inline constexpr char kReasonVolumeFull[] = "VolumeFull";
inline constexpr char kReasonClassNotFound[] = "StorageClassNotFound";
inline constexpr char kReasonImmediateBinding[] = "VolumeBindingImmediate";
inline constexpr char kReasonNotProvisioned[] = "VolumeNotProvisioned";
inline constexpr char kReasonClaimDeleted[] = "ClaimDeleted";
inline constexpr char kReasonResizeFailed[] = "VolumeResizeFailed";
inline constexpr char kReasonRollHalted[] = "RollHalted";
inline constexpr char kReasonNoBrokerReady[] = "NoBrokerReady";
inline constexpr char kReasonUnlistedVolume[] = "UnlistedVolume";
inline constexpr char kReasonAllVolumesLost[] = "AllVolumesLost";
inline constexpr char kReasonQuorumLost[] = "QuorumLost";
inline constexpr char kReasonOffline[] = "PartitionsOffline";
inline constexpr char kReasonBelowMinInSync[] = "BelowMinInSyncReplicas";
inline constexpr char kReasonNoCoordinator[] = "TransactionWithoutCoordinator";
inline constexpr char kReasonUnderReplicated[] = "PartitionsUnderReplicated";
inline constexpr char kReasonUsersSuspended[] = "UsersSuspended";
inline constexpr char kReasonNamespaceIgnored[] = "NamespaceIgnored";
inline constexpr char kReasonRackUnknown[] = "RackUnknown";

// Reasons of CertificatesReady.
inline constexpr char kReasonValid[] = "Valid";
inline constexpr char kReasonReplacingAuthority[] = "ReplacingAuthority";
inline constexpr char kReasonSecretUnusable[] = "SecretUnusable";
inline constexpr char kReasonSecretInaccessible[] = "SecretInaccessible";
inline constexpr char kReasonCertificateExpiring[] = "CertificateExpiring";
inline constexpr char kReasonCertificateExpired[] = "CertificateExpired";
inline constexpr char kReasonHostNotInCertificate[] = "HostNotInCertificate";
inline constexpr char kReasonCertificatesNotLoaded[] = "CertificatesNotLoaded";

// Reasons of ObjectStorageReady.
inline constexpr char kReasonObjectStorageAvailable[] = "ObjectStorageAvailable";
inline constexpr char kReasonEnablingObjectStorage[] = "EnablingObjectStorage";
inline constexpr char kReasonRemovingObjectStorage[] = "RemovingObjectStorage";
inline constexpr char kReasonObjectStorageSecretUnusable[] = "ObjectStorageSecretUnusable";
inline constexpr char kReasonObjectStorageAccessDenied[] = "ObjectStorageAccessDenied";
inline constexpr char kReasonWrongBucket[] = "WrongBucket";
inline constexpr char kReasonObjectStorageUnavailable[] = "ObjectStorageUnavailable";
inline constexpr char kReasonArchiveOwnedByAnotherCluster[] = "ArchiveOwnedByAnotherCluster";
inline constexpr char kReasonArchiveDamaged[] = "ArchiveDamaged";
inline constexpr char kReasonRemoteRecordsMissing[] = "RemoteRecordsMissing";
inline constexpr char kReasonRefillPending[] = "RefillPending";
inline constexpr char kReasonUploadBlocked[] = "UploadBlocked";
inline constexpr char kReasonRecallBlocked[] = "RecallBlocked";
inline constexpr char kReasonObjectStorageInUse[] = "ObjectStorageInUse";
inline constexpr char kReasonObjectStorageRequired[] = "ObjectStorageRequired";

// Reasons of BackupReady.
inline constexpr char kReasonBackupCurrent[] = "BackupCurrent";
inline constexpr char kReasonSecretsOmitted[] = "SecretsOmitted";
inline constexpr char kReasonBackupStarting[] = "BackupStarting";
inline constexpr char kReasonBackupIncomplete[] = "BackupIncomplete";
inline constexpr char kReasonBackupFailing[] = "BackupFailing";
inline constexpr char kReasonBackupTooOld[] = "BackupTooOld";
inline constexpr char kReasonResourcesNotBackedUp[] = "ResourcesNotBackedUp";

// Reasons of LinkHealthy. Each name of a link::Reason is one too.
inline constexpr char kReasonCopying[] = "Copying";
inline constexpr char kReasonPromoted[] = "Promoted";
inline constexpr char kReasonLinkStarting[] = "LinkStarting";

// Reasons of Restored.
inline constexpr char kReasonTakeoverNeedsConsent[] = "TakeoverNeedsConsent";
inline constexpr char kReasonRestoreFailed[] = "RestoreFailed";
inline constexpr char kReasonRestoreComplete[] = "RestoreComplete";
inline constexpr char kReasonPartiallyRestored[] = "PartiallyRestored";
inline constexpr char kReasonExistingVolumes[] = "ExistingVolumes";

// Reasons of RoutesReady.
inline constexpr char kReasonRoutesAccepted[] = "RoutesAccepted";
inline constexpr char kReasonGatewayApiMissing[] = "GatewayApiMissing";
inline constexpr char kReasonRoutesForbidden[] = "RoutesForbidden";
inline constexpr char kReasonRoutesUnknown[] = "RoutesUnknown";
inline constexpr char kReasonRoutePending[] = "RoutePending";
inline constexpr char kReasonRouteRejected[] = "RouteRejected";
inline constexpr char kReasonRemovingRoutes[] = "RemovingRoutes";

// Reasons of the other conditions of a Cluster.
inline constexpr char kReasonNoTopicAtRisk[] = "NoTopicAtRisk";
inline constexpr char kReasonTopicsAtRisk[] = "TopicsAtRisk";
inline constexpr char kReasonZonesAtRisk[] = "ZonesAtRisk";
inline constexpr char kReasonNodesAtRisk[] = "NodesAtRisk";
inline constexpr char kReasonUnacknowledged[] = "Unacknowledged";
inline constexpr char kReasonSwitchInProgress[] = "SwitchInProgress";
inline constexpr char kReasonIgnoredInLocalMode[] = "IgnoredInLocalMode";
inline constexpr char kReasonUnknownConfigKey[] = "UnknownConfigKey";
inline constexpr char kReasonForeignThrottle[] = "ForeignThrottle";
inline constexpr char kReasonDiffersFromRequest[] = "DiffersFromRequest";
inline constexpr char kReasonRemovedKeyKept[] = "RemovedKeyKept";

// On Topics: the number of partitions that the user wants even if the growth harms a client.
inline constexpr std::string_view kApprovePartitionsAnnotation = "dohle.dev/approve-partitions";

namespace topic_reason {
inline constexpr char kReady[] = "Ready";
inline constexpr char kMorePartitions[] = "ExtraPartitions";
inline constexpr char kRetentionKept[] = "RetentionKept";
inline constexpr char kCreating[] = "Creating";
inline constexpr char kDeleting[] = "Deleting";
inline constexpr char kInvalidSpec[] = "InvalidSpec";
inline constexpr char kClusterNotFound[] = "ClusterNotFound";
inline constexpr char kClusterNotReady[] = "ClusterNotReady";
inline constexpr char kBrokerUnreachable[] = "BrokerUnreachable";
inline constexpr char kUnwritable[] = "PartitionsUnwritable";
inline constexpr char kNotAllowed[] = "BootstrapServersNotAllowed";
inline constexpr char kNoCredentials[] = "CredentialsUnavailable";
inline constexpr char kResourceConflict[] = "ResourceConflict";
inline constexpr char kAdoptionRefused[] = "AdoptionRefused";
inline constexpr char kQuotaExceeded[] = "QuotaExceeded";
inline constexpr char kKafkaError[] = "KafkaError";
inline constexpr char kStepFailed[] = "StepFailed";
inline constexpr char kRestoring[] = "Restoring";
inline constexpr char kRestoreFailed[] = "RestoreFailed";
inline constexpr char kRestoreRefused[] = "RestoreRefused";
inline constexpr char kMoreReplicas[] = "ExtraReplicas";
inline constexpr char kReplicasChanging[] = "ReplicasChanging";
inline constexpr char kTooFewBrokers[] = "TooFewBrokers";
inline constexpr char kReplicasBlocked[] = "ReplicasBlocked";
inline constexpr char kWaitingForBrokers[] = "WaitingForBrokers";
inline constexpr char kCountInUse[] = "PartitionCountInUse";
inline constexpr char kUnknownReaders[] = "ReadersUnknown";
inline constexpr char kKeyOrderAtRisk[] = "KeyOrderAtRisk";
inline constexpr char kPartitionsUnread[] = "PartitionsUnread";
inline constexpr char kKeysPaused[] = "KeysPaused";
inline constexpr char kWaitingForLink[] = "WaitingForLink";
inline constexpr char kReadOnly[] = "ReadOnly";
}  // namespace topic_reason

namespace user_reason {
inline constexpr char kReady[] = "Ready";
inline constexpr char kInvalidSpec[] = "InvalidSpec";
inline constexpr char kClusterNotFound[] = "ClusterNotFound";
inline constexpr char kClusterNotReady[] = "ClusterNotReady";
inline constexpr char kUsernameConflict[] = "UsernameConflict";
inline constexpr char kAuthorizationDisabled[] = "AuthorizationDisabled";
inline constexpr char kKafkaError[] = "KafkaError";
inline constexpr char kStepFailed[] = "StepFailed";
inline constexpr char kNoCertificateAuthority[] = "NoCertificateAuthority";
inline constexpr char kInvalidPasswordSecret[] = "InvalidPasswordSecret";
inline constexpr char kAwaitingRestore[] = "AwaitingRestore";
inline constexpr char kSecretConflict[] = "SecretConflict";
inline constexpr char kSecretRejected[] = "SecretRejected";
}  // namespace user_reason

}  // namespace dohle::reconcile
