// Sends the requests of the group commands to the coordinators. The functions block, and their errors name the
// group. They retry temporary errors until the session's timeout, unless their comment states otherwise.
#pragma once

#include "cli/core/session.h"
#include "cli/group/group.h"

namespace dohle::cli {

struct GroupList {
  std::vector<Group> groups;  // They are sorted by id.
  Status status;              // It is an error if groups may be missing, or if a group could not be read.
};

// Returns all groups that the user may describe. It sends a few requests to each broker, not to each group.
GroupList ReadAllGroups(Session& session);

// Returns a group with its members and offsets, or kNotFound.
StatusOr<Group> ReadGroup(Session& session, const std::string& id);

// Makes one attempt to store offsets for a group without members. After an error, some of them may be stored.
Status CommitGroupOffsets(Session& session, const Group& group, const GroupOffsets& offsets);

// Deletes the group's offsets of the partitions in `offsets`. A share group loses its state in their whole topics.
Status DeleteGroupOffsets(Session& session, const Group& group, const GroupOffsets& offsets);

// Succeeds if the group does not exist afterwards.
Status DeleteGroup(Session& session, const std::string& id);

}  // namespace dohle::cli
