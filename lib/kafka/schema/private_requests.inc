// Declares every private request of Dohle. lib/kafka/private_request.h explains how they travel. The columns are:
//
//   name, key   The key is the first byte of the field `private_request`. It must never change.
//   route       kFromNode or kFromClient.
//   permission  The operation on the cluster that the sender needs.
//   advice      The error that the sender gets if the active controller does not serve the request.
//
// Describe the body of a new request in a file dohle_*.schema. The catalog and the rounds instead use the journal's
// codec, because they consist of its types. The backup and the clients' request about the link use JSON, because they
// consist of types that the programs print as JSON.
//
// A later release may add fields, but it must accept a body without them. If ignoring a new field would change the
// meaning of a request, that release must use a new version of the body or a new key.

// Sends a CatalogRequest, and returns a CatalogResponse (broker/archive/journal/catalog_messages.h).
DOHLE_PRIVATE_REQUEST(kCatalog, 0, kFromNode, kClusterAction,
                      "It has no object storage. Run Dohle with dohle.object.storage.url on all controllers.")

// Sends a RoundReport, and returns the next RoundCommand (broker/archive/rounds/round_messages.h).
DOHLE_PRIVATE_REQUEST(kRounds, 1, kFromNode, kClusterAction,
                      "It makes no backup. Run Dohle with dohle.backup.enable on all controllers.")

// Sends a backup::BrokerReport (lib/backup/messages.h), and returns the last offset of the metadata in decimal.
DOHLE_PRIVATE_REQUEST(kRestoreReport, 2, kFromNode, kClusterAction,
                      "It cannot restore topics. Run a current version of Dohle on all controllers.")

// Sends DohleLosses, and returns an arbitrary text once they are stored.
DOHLE_PRIVATE_REQUEST(kLosses, 3, kFromNode, kClusterAction,
                      "It does not record losses. Run a current version of Dohle on all controllers.")

// Sends a DohleKeyReport, and returns an arbitrary text once it is applied.
DOHLE_PRIVATE_REQUEST(kKeyOrder, 4, kFromNode, kClusterAction,
                      "It cannot keep the order of keys. Run a current version of Dohle on all controllers.")

// Sends a DohleLinkReport, and returns an arbitrary text once its skips are stored.
DOHLE_PRIVATE_REQUEST(kLinkReport, 5, kFromNode, kClusterAction,
                      "It has no link. Run a current version of Dohle on all controllers.")

// Sends a link::Request, and returns a link::LinkStatus (lib/link/messages.h). All operations but kStatus additionally
// need ALTER.
DOHLE_PRIVATE_REQUEST(kLink, 6, kFromClient, kDescribe,
                      "The active controller has no link. Run a current version of Dohle on all nodes.")

// Sends a backup::Request, and returns a backup::Response (lib/backup/messages.h). The operations that verify or
// restore additionally need ALTER.
DOHLE_PRIVATE_REQUEST(kBackup, 7, kFromClient, kDescribe,
                      "The active controller has no backups. Run a current version of Dohle on all nodes.")
