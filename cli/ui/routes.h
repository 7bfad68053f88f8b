// Defines what the server of `dohle ui` offers, and who may read it.
//
//   /, /page.js, ...   The embedded files. They contain nothing about the cluster, so they need no token.
//   /api/snapshot      The state of the cluster, as snapshot.h describes it.
//   /api/records       The records that the query selects: topic=NAME[&partition=INDEX[&offset=OFFSET]].
//   /api/group         The verdict and the partitions of one group: name=ID, with the id's bytes in hexadecimal.
//
// Every request needs a loopback name in its Host header, and those below /api also need the header
// "Authorization: Bearer TOKEN". The page takes the token from the fragment of its address, which a browser
// never sends. A cookie would not do, because browsers send it to every port of the host.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/ui/record_sample.h"
#include "lib/http/http_server.h"

namespace dohle::ui {

// The functions return JSON.
struct PageData {
  std::function<env::Task<std::string>()> snapshot;
  std::function<env::Task<std::string>(RecordQuery)> records;
  std::function<env::Task<std::string>(std::string id)> group;
};

std::vector<http::HttpRoute> PageRoutes(const std::string& token, const PageData& data);

}  // namespace dohle::ui
