# `make docs` builds this site. The site loads nothing from the network.
site_name: Dohle
site_description: A message broker that is interchangeable with Apache Kafka
site_dir: build/site
# Links point to files, so the site also works when it is opened from the disk.
use_directory_urls: false
hooks: [docs/mkdocs_hooks.py]

theme:
  name: material
  font: false
  features: [navigation.tabs, navigation.top]

markdown_extensions:
  - admonition
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}

nav:
  - Home: index.md
  - Get started:
      - getting-started.md
      - how-to/demo.md
      - getting-started-kubernetes.md
      - installation.md
      - comparison.md
      - repository/examples/README.md
  - Concepts:
      - concepts/topics.md
      - concepts/replication.md
      - concepts/consumer-groups.md
      - concepts/operator.md
      - reference/glossary.md
  - How-to guides:
      - Build applications:
          - how-to/command-line.md
          - how-to/write-clients.md
          - how-to/integration-tests.md
          - how-to/consumer-protocol.md
          - how-to/queues.md
          - how-to/manage-groups.md
          - how-to/transactions.md
          - how-to/connect-clients.md
          - how-to/schema-registry-and-connect.md
          - how-to/manage-topics.md
      - Prepare for production:
          - how-to/production-checklist.md
          - how-to/size-cluster.md
          - how-to/configure-cluster.md
          - how-to/secure-cluster.md
          - how-to/high-availability.md
          - how-to/zones.md
          - how-to/dedicated-controllers.md
          - how-to/customize-pods.md
          - how-to/expose-cluster.md
          - how-to/grant-access.md
          - how-to/deploy-operator.md
          - how-to/gitops.md
          - how-to/standby.md
          - how-to/move-cluster.md
          - how-to/migrate-from-kafka.md
          - how-to/coming-from-strimzi.md
      - Handle more load:
          - how-to/scale.md
          - how-to/autoscale.md
          - how-to/scale-consumers.md
          - how-to/add-partitions.md
          - how-to/volumes.md
          - how-to/tiered-storage.md
      - Maintain a cluster:
          - how-to/ui.md
          - how-to/monitor.md
          - how-to/client-metrics.md
          - how-to/restart.md
          - how-to/maintenance-windows.md
          - how-to/certificates.md
          - how-to/upgrade.md
          - how-to/uninstall.md
      - Recover from failures:
          - how-to/recover.md
          - how-to/restore.md
          - how-to/recover-quorum.md
          - how-to/disaster-recovery.md
          - how-to/inspect-volume.md
          - how-to/fix-configuration.md
      - Work without Kubernetes:
          - how-to/local-mode.md
          - how-to/run-brokers.md
          - how-to/administer-cluster.md
  - Security:
      - security/index.md
      - security/network-policy.md
      - security/tls.md
      - security/config-providers.md
      - security/authentication.md
      - security/oauth.md
      - security/authorization.md
      - security/quotas.md
      - security/users.md
      - security/kerberos.md
      - security/threat-model.md
      - repository/SECURITY.md
  - Runbooks:
      - runbooks/index.md
      - runbooks/DohleClusterUnavailable.md
      - runbooks/DohleBrokerFailed.md
      - runbooks/DohleVolumeFull.md
      - runbooks/DohleRecordsLost.md
      - runbooks/DohleUnreadRecordsExpireSoon.md
      - runbooks/DohleTransactionHanging.md
      - runbooks/DohleCertificateExpiring.md
      - runbooks/DohleClusterDegraded.md
      - runbooks/DohleStorageFailing.md
      - runbooks/DohleVolumeFilling.md
      - runbooks/DohleNotFaultTolerant.md
      - runbooks/DohleConsumerLag.md
      - runbooks/DohleOffsetBeyondLogEnd.md
      - runbooks/DohleLastStableOffsetStuck.md
      - runbooks/DohleBackupTooOld.md
      - runbooks/DohleLinkFailing.md
      - runbooks/DohleObjectStorageFailing.md
      - runbooks/DohleObjectStorageCostHigh.md
      - runbooks/DohleCertificatesNotReady.md
      - runbooks/DohleOperatorFailing.md
      - runbooks/DohleChangeNotApplied.md
      - runbooks/DohleAutoscalerAtLimit.md
  - Reference:
      - reference/feature-status.md
      - reference/compatibility.md
      - reference/clients.md
      - reference/protocol-extensions.md
      - reference/container-images.md
      - crd-reference.md
      - reference/conditions.md
      - reference/kubernetes-objects.md
      - reference/broker-configuration.md
      - reference/object-stores.md
      - reference/commands.md
      - reference/dohle.md
      - reference/kafka-scripts.md
      - metrics.md
      - durability.md
      - reference/replica-recovery.md
      - robustness.md
      - repository/CHANGELOG.md
  - Design:
      - architecture.md
      - performance.md
      - repository/CONTRIBUTING.md
      - building.md
      - testing.md
