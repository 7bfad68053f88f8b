// Encrypts the content of Secrets with the keys of the backup, so that it can be stored as attachments
// (common/ownership/attachment.h), and decrypts it again.
#pragma once

#include <map>
#include <string>

#include "lib/object_store/key_ring.h"
#include "operator/api/object_storage.h"
#include "operator/k8s/client.h"

namespace dohle::reconcile {

using SecretEntries = std::map<std::string, std::string>;  // The values are decoded.

// Returns the keys in the Secret that `encryption` names, or the API server's error. `client` must outlive the
// task, which runs on the client's executor.
env::Task<StatusOr<object_store::KeyRing>> ReadKeyRing(k8s::Client* client, std::string ns,
                                                       api::StoreEncryption encryption);

// Returns `entries` in encrypted form. `key` is the name of the attachment, and not an encryption key.
// `present` is the attachment's current value, or "". If `present` already holds `entries` under the active
// encryption key, it is returned unchanged.
//
// SealSecret() and its inverse OpenSecret() are thread-safe, and return the errors of the KeyRing.
StatusOr<std::string> SealSecret(const object_store::KeyRing& keys, const std::string& key,
                                 const SecretEntries& entries, const std::string& present);
StatusOr<SecretEntries> OpenSecret(const object_store::KeyRing& keys, const std::string& key,
                                   const std::string& value);

// Returns the field `data` of a Secret. Pure.
k8s::Json EncodeSecretData(const SecretEntries& entries);

}  // namespace dohle::reconcile
