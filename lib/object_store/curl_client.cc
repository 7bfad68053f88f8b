#include "lib/object_store/curl_client.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "lib/base/parse_number.h"
#include "lib/env/one_shot.h"
#include "lib/object_store/content_reader.h"

namespace dohle::object_store {
namespace {

constexpr long kConnectSeconds = 10;
// A transfer fails if it stays below this rate for this time.
constexpr long kStallBytesPerSecond = 1024;
constexpr long kStallSeconds = 20;
constexpr long kMaxIdleConnections = 64;
constexpr long kSocketBufferBytes = 256 << 10;
constexpr size_t kDiskReadBytes = size_t{1} << 20;
constexpr size_t kMaxHeaderBytes = size_t{64} << 10;
// From this size on, a round trip is cheaper than sending a body that the server will refuse.
constexpr uint64_t kMinBytesToAskFirst = uint64_t{1} << 20;
constexpr uint64_t kMaxReservedBytes = uint64_t{64} << 20;

// The functions of libcurl. The library is never unloaded.
struct CurlLibrary {
  void* Find(const char* name) {
    void* const function = handle == nullptr ? nullptr : dlsym(handle, name);
    if (function == nullptr && error.empty()) error = dlerror();
    return function;
  }

  void* const handle = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  std::string error;
#define DOHLE_CURL_FUNCTION(name) \
  decltype(&::curl_##name) const name = reinterpret_cast<decltype(&::curl_##name)>(Find("curl_" #name))
  DOHLE_CURL_FUNCTION(global_init);
  DOHLE_CURL_FUNCTION(easy_init);
  DOHLE_CURL_FUNCTION(easy_setopt);
  DOHLE_CURL_FUNCTION(easy_getinfo);
  DOHLE_CURL_FUNCTION(easy_pause);
  DOHLE_CURL_FUNCTION(easy_strerror);
  DOHLE_CURL_FUNCTION(easy_cleanup);
  DOHLE_CURL_FUNCTION(multi_init);
  DOHLE_CURL_FUNCTION(multi_setopt);
  DOHLE_CURL_FUNCTION(multi_add_handle);
  DOHLE_CURL_FUNCTION(multi_perform);
  DOHLE_CURL_FUNCTION(multi_poll);
  DOHLE_CURL_FUNCTION(multi_wakeup);
  DOHLE_CURL_FUNCTION(multi_info_read);
  DOHLE_CURL_FUNCTION(multi_remove_handle);
  DOHLE_CURL_FUNCTION(multi_cleanup);
  DOHLE_CURL_FUNCTION(slist_append);
  DOHLE_CURL_FUNCTION(slist_free_all);
#undef DOHLE_CURL_FUNCTION
  const bool ready = error.empty() && global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
};

const CurlLibrary& Curl() {
  static const CurlLibrary* const kLibrary = new CurlLibrary();
  return *kLibrary;
}

class Transfer;

// Passes the transfers that are new or can continue to the client's thread. Disk reads share the queue,
// because they may outlive the client.
class ReadyQueue {
 public:
  explicit ReadyQueue(CURLM* multi) : multi_(multi) {}

  // Returns false after Close().
  bool Push(std::shared_ptr<Transfer> transfer) {
    const std::lock_guard lock(mutex_);
    if (multi_ == nullptr) return false;
    transfers_.push_back(std::move(transfer));
    Curl().multi_wakeup(multi_);
    return true;
  }
  // Swaps the queue with the empty `transfers`, and returns whether more can follow.
  bool Take(std::vector<std::shared_ptr<Transfer>>& transfers) {
    const std::lock_guard lock(mutex_);
    transfers.swap(transfers_);
    return multi_ != nullptr;
  }
  void Close() {
    const std::lock_guard lock(mutex_);
    if (multi_ != nullptr) Curl().multi_wakeup(std::exchange(multi_, nullptr));
  }

 private:
  std::mutex mutex_;
  CURLM* multi_;
  std::vector<std::shared_ptr<Transfer>> transfers_;
};

// One pass over the body of a request. It belongs to an I/O thread while `reading_disk` is true.
struct BodyPass {
  explicit BodyPass(std::shared_ptr<const ObjectContent> body) : content(std::move(body)), reader(*content) {}

  void ReadDisk() {
    buffer.resize(kDiskReadBytes);
    const StatusOr<size_t> size = reader.Read(buffer, ContentReader::Mode::kMayBlock);
    status = size.status();
    unsent = std::string_view(buffer).substr(0, size.value_or(0));
    reading_disk = false;
  }

  const std::shared_ptr<const ObjectContent> content;
  ContentReader reader;
  std::string buffer;
  std::string_view unsent;
  Status status;
  std::atomic<bool> reading_disk = false;
};

using ResponseSlot = env::OneShot<StatusOr<HttpResponse>>;

// One request with its response. After the construction, only the client's thread calls the methods.
class Transfer : public std::enable_shared_from_this<Transfer> {
 public:
  Transfer(HttpRequest request, std::shared_ptr<ResponseSlot> result, env::BlockingPool& pool,
           std::shared_ptr<ReadyQueue> queue)
      : request_(std::move(request)), result_(std::move(result)), pool_(pool), queue_(std::move(queue)) {
    response_.body = std::move(request_.response_buffer);
    response_.body.clear();
  }

  // Starts or resumes the transfer. Returns its handle, or null if it has ended.
  CURL* Proceed(CURLM* multi) {
    if (easy_ != nullptr) {
      Curl().easy_pause(easy_, CURLPAUSE_CONT);
    } else if (!result_->settled()) {
      easy_ = Curl().easy_init();
      SetConnectionOptions();
      SetRequestOptions();
      if (!failure_.ok() || Curl().multi_add_handle(multi, easy_) != CURLM_OK)
        End(multi, Outcome(CURLE_FAILED_INIT));
    }
    return easy_;
  }

  StatusOr<HttpResponse> Outcome(CURLcode code) {
    DOHLE_RETURN_IF_ERROR(failure_);
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      return FailedPreconditionError(
          "the certificate of {} cannot be verified with {}: {}; check the endpoint and the authority",
          request_.target.authority, request_.ca_file.empty() ? "the system's authorities" : request_.ca_file,
          Curl().easy_strerror(code));
    }
    if (code != CURLE_OK)
      return UnavailableError("the request to {} failed: {}", request_.target.authority,
                              Curl().easy_strerror(code));
    long status = 0;
    Curl().easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
    if (status / 100 == 2 && request_.body != nullptr && sent_bytes_ != SizeOf(*request_.body))
      return UnavailableError("{} confirmed an incomplete upload", request_.target.authority);
    response_.status = static_cast<int>(status);
    response_.repeated = attempts_ > 1;
    return std::move(response_);
  }

  void End(CURLM* multi, StatusOr<HttpResponse> outcome) {
    Curl().multi_remove_handle(multi, easy_);
    Curl().easy_cleanup(std::exchange(easy_, nullptr));
    Curl().slist_free_all(headers_);
    // Send() still holds the body, so this thread never closes a deleted file, which can be slow.
    pass_.reset();
    request_.body.reset();
    result_->Set(std::move(outcome));
  }

 private:
  template <typename T>
  void Set(CURLoption option, T value) {
    if (Curl().easy_setopt(easy_, option, value) != CURLE_OK)
      failure_.Update(UnavailableError("libcurl rejects the option {}; install version 7.87 or later",
                                       static_cast<int>(option)));
  }

  void SetConnectionOptions() {
    Set(CURLOPT_NOSIGNAL, 1L);
    Set(CURLOPT_QUICK_EXIT, 1L);  // Otherwise a timeout would wait for a hanging name lookup.
    // HTTP/2 would make all transfers share the bandwidth and the fate of one connection.
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    Set(CURLOPT_TCP_KEEPALIVE, 1L);
    Set(CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    Set(CURLOPT_TIMEOUT_MS, long{absl::ToInt64Milliseconds(request_.timeout)});
    Set(CURLOPT_LOW_SPEED_LIMIT, kStallBytesPerSecond);
    Set(CURLOPT_LOW_SPEED_TIME, kStallSeconds);
    // A proxy could read the tokens in plain requests, and cannot reach a node's metadata server anyway.
    if (!request_.target.tls) Set(CURLOPT_PROXY, "");
    // The default directory would add the system's authorities to a custom one, and disable their cache.
    Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    if (!request_.ca_file.empty()) {
      Set(CURLOPT_CAINFO, request_.ca_file.c_str());
      Set(CURLOPT_CA_CACHE_TIMEOUT, 0L);
    }
  }

  void SetRequestOptions() {
    std::string query = EncodeFields(request_.query);
    query += (query.empty() || request_.encoded_query.empty() ? "" : "&") + request_.encoded_query;
    Set(CURLOPT_URL, (request_.target.ToString() + (query.empty() ? "" : "?") + query).c_str());
    Set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    Set(CURLOPT_USERAGENT, "dohle");
    if (request_.body == nullptr) {
      Set(CURLOPT_BUFFERSIZE, kSocketBufferBytes);
    } else {
      const uint64_t size = SizeOf(*request_.body);
      pass_ = std::make_shared<BodyPass>(request_.body);
      request_.headers["expect"] = size < kMinBytesToAskFirst ? "" : "100-continue";
      Set(CURLOPT_UPLOAD, 1L);
      Set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(size));
      Set(CURLOPT_UPLOAD_BUFFERSIZE, kSocketBufferBytes);
      Set(CURLOPT_READFUNCTION, &Forward<&Transfer::FillBody>);
      Set(CURLOPT_SEEKFUNCTION, &Rewind);
    }
    for (const auto& [name, value] : request_.headers) {
      curl_slist* const longer = Curl().slist_append(headers_, fmt::format("{}: {}", name, value).c_str());
      // The request must not be sent without a header, because an unconditional write could replace an object.
      if (longer == nullptr) return failure_.Update(UnavailableError("libcurl cannot allocate memory"));
      headers_ = longer;
    }
    Set(CURLOPT_HTTPHEADER, headers_);
    Set(CURLOPT_PREREQFUNCTION, &CountAttempt);
    Set(CURLOPT_HEADERFUNCTION, &Forward<&Transfer::ReceiveHeader>);
    Set(CURLOPT_WRITEFUNCTION, &Forward<&Transfer::ReceiveBody>);
    for (const CURLoption data :
         {CURLOPT_READDATA, CURLOPT_SEEKDATA, CURLOPT_PREREQDATA, CURLOPT_HEADERDATA, CURLOPT_WRITEDATA})
      Set(data, static_cast<void*>(this));
  }

  template <auto kMethod>
  static size_t Forward(char* data, size_t size, size_t count, void* transfer) {
    return (static_cast<Transfer*>(transfer)->*kMethod)({data, size * count});
  }

  static int CountAttempt(void* transfer, char*, char*, int, int) {
    ++static_cast<Transfer*>(transfer)->attempts_;
    return CURL_PREREQFUNC_OK;
  }

  static int Rewind(void* transfer, curl_off_t offset, int origin) {
    if (offset != 0 || origin != SEEK_SET) return CURL_SEEKFUNC_FAIL;
    Transfer& self = *static_cast<Transfer*>(transfer);
    self.pass_ = std::make_shared<BodyPass>(self.request_.body);
    self.sent_bytes_ = 0;
    return CURL_SEEKFUNC_OK;
  }

  size_t FillBody(std::span<char> buffer) {
    BodyPass& pass = *pass_;
    if (pass.reading_disk) return CURL_READFUNC_PAUSE;
    size_t size = pass.unsent.copy(buffer.data(), buffer.size());
    pass.unsent.remove_prefix(size);
    if (size == 0 && pass.status.ok()) {
      const StatusOr<size_t> cached = pass.reader.Read(buffer, ContentReader::Mode::kOnlyCached);
      pass.status = cached.status();
      size = cached.value_or(0);
    }
    failure_.Update(pass.status);
    if (!failure_.ok()) return CURL_READFUNC_ABORT;
    sent_bytes_ += size;
    if (size > 0 || pass.reader.at_end()) return size;
    pass.reading_disk = true;
    pool_.Submit([self = shared_from_this(), reading = pass_] {
      reading->ReadDisk();
      self->queue_->Push(self);
    });
    return CURL_READFUNC_PAUSE;
  }

  size_t ReceiveHeader(std::string_view line) {
    header_bytes_ += line.size();
    if (header_bytes_ > kMaxHeaderBytes) return RejectResponse();
    if (line.starts_with("HTTP/")) {
      response_.headers.clear();  // They belonged to an interim response or to a proxy.
    } else if (const size_t colon = line.find(':'); colon != std::string_view::npos) {
      std::string& value = response_.headers[absl::AsciiStrToLower(std::string(line.substr(0, colon)))];
      value = line.substr(colon + 1);
      absl::StripAsciiWhitespace(&value);
    }
    return line.size();
  }

  size_t ReceiveBody(std::string_view piece) {
    std::string& body = response_.body;
    if (body.size() + piece.size() > request_.max_response_bytes) return RejectResponse();
    if (body.empty()) {
      const uint64_t announced =
          ParseNumber<uint64_t>(ValueOf(response_.headers, "content-length")).value_or(0);
      body.reserve(std::min({announced, request_.max_response_bytes, kMaxReservedBytes}));
    }
    body.append(piece);
    return piece.size();
  }

  size_t RejectResponse() {
    failure_ = UnavailableError("the response of {} is too large", request_.target.authority);
    return CURL_WRITEFUNC_ERROR;
  }

  HttpRequest request_;
  const std::shared_ptr<ResponseSlot> result_;
  env::BlockingPool& pool_;
  const std::shared_ptr<ReadyQueue> queue_;
  CURL* easy_ = nullptr;
  curl_slist* headers_ = nullptr;
  std::shared_ptr<BodyPass> pass_;
  int attempts_ = 0;
  uint64_t sent_bytes_ = 0;
  size_t header_bytes_ = 0;
  HttpResponse response_;
  Status failure_;  // It explains why an option or a callback has failed.
};

class CurlClient final : public HttpClient {
 public:
  CurlClient(env::BlockingPool& pool, CURLM* multi)
      : pool_(pool), multi_(multi), queue_(std::make_shared<ReadyQueue>(multi)) {}
  ~CurlClient() override {
    queue_->Close();
    if (started_) {
      pthread_join(thread_, nullptr);
    } else {
      Curl().multi_cleanup(multi_);
    }
  }

  // Returns false if the system refuses the thread, whereas std::thread would abort.
  bool Start() {
    const auto run = [](void* client) -> void* {
      static_cast<CurlClient*>(client)->Run();
      return nullptr;
    };
    started_ = pthread_create(&thread_, nullptr, run, this) == 0;
    return started_;
  }

  env::Task<StatusOr<HttpResponse>> Send(HttpRequest request) override {
    const auto result = std::make_shared<ResponseSlot>();
    const std::shared_ptr<const ObjectContent> body = request.body;  // See Transfer::End().
    if (!queue_->Push(std::make_shared<Transfer>(std::move(request), result, pool_, queue_)))
      co_return Stopped();
    auto outcome = co_await result->WaitForever();
    co_return std::move(*outcome);
  }

  void Stop() override { queue_->Close(); }

 private:
  static Status Stopped() { return absl::CancelledError("the store is stopped"); }

  void Run() {
    constexpr int kMaxPollMs = 60'000;  // libcurl shortens the wait for its own timers.
    pthread_setname_np(pthread_self(), "object-store");
    std::map<CURL*, std::shared_ptr<Transfer>> active;
    for (;;) {
      std::vector<std::shared_ptr<Transfer>> ready;
      const bool open = queue_->Take(ready);
      for (std::shared_ptr<Transfer>& transfer : ready) {
        if (CURL* const easy = transfer->Proceed(multi_)) active[easy] = std::move(transfer);
      }
      if (!open) break;
      int ignored = 0;
      Curl().multi_perform(multi_, &ignored);
      while (const CURLMsg* done = Curl().multi_info_read(multi_, &ignored)) {
        const auto entry = active.extract(done->easy_handle);
        entry.mapped()->End(multi_, entry.mapped()->Outcome(done->data.result));
      }
      Curl().multi_poll(multi_, nullptr, 0, kMaxPollMs, nullptr);
    }
    for (const auto& [easy, transfer] : active) transfer->End(multi_, Stopped());
    Curl().multi_cleanup(multi_);
  }

  env::BlockingPool& pool_;
  CURLM* const multi_;
  const std::shared_ptr<ReadyQueue> queue_;
  pthread_t thread_{};
  bool started_ = false;
};

}  // namespace

StatusOr<std::unique_ptr<HttpClient>> NewCurlClient(env::BlockingPool& pool) {
  if (!Curl().error.empty())
    return FailedPreconditionError("cannot load libcurl: {}; install the package libcurl4", Curl().error);
  CURLM* const multi = Curl().ready ? Curl().multi_init() : nullptr;
  if (multi == nullptr) return FailedPreconditionError("cannot initialize libcurl");
  Curl().multi_setopt(multi, CURLMOPT_MAXCONNECTS, kMaxIdleConnections);
  auto client = std::make_unique<CurlClient>(pool, multi);
  if (client->Start()) return client;
  return UnavailableError(
      "cannot start a thread for the object store; raise the limit of processes (ulimit -u)");
}

}  // namespace dohle::object_store
