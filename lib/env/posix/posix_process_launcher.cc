#include "lib/env/posix/posix_process_launcher.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/one_shot.h"
#include "lib/env/posix/errno_status.h"
#include "lib/env/posix/event_loop.h"
#include "lib/env/posix/posix_connection.h"
#include "lib/env/posix/unique_fd.h"

namespace dohle::env {
namespace {

constexpr size_t kMaxOutputBytes = size_t{1} << 20;

ExitStatus ExitOf(int status) {
  ExitStatus exit;
  if (WIFEXITED(status)) exit.code = WEXITSTATUS(status);
  if (WIFSIGNALED(status)) exit.signal = WTERMSIG(status);
  return exit;
}

class PosixProcess final : public Process, private EventLoop::Handler {
 public:
  PosixProcess(EventLoop& loop, pid_t pid, UniqueFd descriptor, UniqueFd output)
      : loop_(loop), pid_(pid), descriptor_(std::move(descriptor)) {
    // The pidfd is the only way to detect the exit. The caller has checked that it is valid.
    DOHLE_CHECK(loop_.Watch(descriptor_.get(), this));
    if (!output.valid()) return;
    loop_.connections.fetch_add(1, std::memory_order_relaxed);
    output_ = std::make_unique<PosixConnection>(loop_, std::move(output), Endpoint{});
  }
  ~PosixProcess() override {
    loop_.Unwatch(descriptor_.get(), this);
    if (ended_) return;
    ::kill(pid_, SIGKILL);
    // Reap the child so that it does not remain a zombie. After SIGKILL, this normally blocks only briefly.
    ::waitpid(pid_, nullptr, 0);
  }

  int64_t pid() const override { return pid_; }
  Connection* output() override { return output_.get(); }
  void Signal(ProcessSignal signal) override {
    // The pid cannot be reused until the child has been reaped.
    if (!ended_) ::kill(pid_, signal == ProcessSignal::kKill ? SIGKILL : SIGTERM);
  }
  Task<ExitStatus> Wait() override {
    const std::shared_ptr<OneShot<ExitStatus>> done = done_;
    const std::optional<ExitStatus> status = co_await done->WaitForever();
    co_return status.value_or(ExitStatus{});
  }

 private:
  void OnEvents(uint32_t) override {
    int status = 0;
    if (ended_ || ::waitpid(pid_, &status, WNOHANG) != pid_) return;
    ended_ = true;
    done_->Set(ExitOf(status));
  }

  EventLoop& loop_;
  const pid_t pid_;
  UniqueFd descriptor_;
  std::unique_ptr<Connection> output_;
  bool ended_ = false;
  const std::shared_ptr<OneShot<ExitStatus>> done_ = std::make_shared<OneShot<ExitStatus>>();
};

// The data that the child needs. It is prepared before the fork, because the child must not allocate before
// exec.
struct Plan {
  std::vector<char*> argv;
  std::vector<char*> environment;
  const char* directory = nullptr;
  int input = -1;
  int output = -1;
  int failure = -1;  // A pipe through which the child reports errno. A successful exec closes it.
  pid_t parent = 0;
  bool search_path = false;
};

[[noreturn]] void RunChild(const Plan& plan) {
  const auto fail = [&] {
    const int error = errno;
    [[maybe_unused]] const ssize_t written = ::write(plan.failure, &error, sizeof(error));
    ::_exit(127);
  };
  ::setpgid(0, 0);
  // The signal is sent when the forking thread, which is the executor's, exits. It is never sent if the
  // parent has already exited, hence the check of the parent's pid.
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) fail();
  if (::getppid() != plan.parent) ::_exit(127);
  for (int signal = 1; signal < NSIG; ++signal) ::signal(signal, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  if (::dup2(plan.input, STDIN_FILENO) < 0) fail();
  if (plan.output >= 0 && (::dup2(plan.output, STDOUT_FILENO) < 0 || ::dup2(plan.output, STDERR_FILENO) < 0))
    fail();
  if (plan.directory != nullptr && ::chdir(plan.directory) != 0) fail();
  (plan.search_path ? ::execvpe : ::execve)(plan.argv[0], plan.argv.data(), plan.environment.data());
  fail();
  ::_exit(127);
}

Status CodeOfExec(int error, const std::string& program) {
  if (error == ENOEXEC || error == E2BIG || error == ENOTDIR)
    return InvalidArgumentError("cannot run {}: {}", program, std::generic_category().message(error));
  return ErrnoStatus(error, "run", program);
}

// Returns the errno value that the child reported, or 0 if its exec succeeded.
int ErrorOfChild(int descriptor) {
  int error = 0;
  const ssize_t got = TEMP_FAILURE_RETRY(::read(descriptor, &error, sizeof(error)));
  return got == sizeof(error) ? error : 0;
}

std::vector<char*> Pointers(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& text : strings) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> OurEnvironmentWith(const std::vector<std::pair<std::string, std::string>>& more) {
  std::vector<std::string> variables;
  for (const auto& [name, value] : more) variables.push_back(name + "=" + value);
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const std::string_view name = text.substr(0, text.find('='));
    const bool replaced =
        std::any_of(more.begin(), more.end(), [&](const auto& pair) { return pair.first == name; });
    if (!replaced) variables.emplace_back(text);
  }
  return variables;
}

// Starts the program with its standard output redirected to `output`. Returns 0 or an errno value.
int SpawnProgram(const CommandSpec& command, int output, pid_t* pid) {
  std::vector<std::string> argv = command.argv;
  std::vector<std::string> environment = OurEnvironmentWith(command.environment);
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawnattr_init(&attributes);
  if (!command.inherit_stdin)
    ::posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  // Undo PosixEnv's signal settings, so that Ctrl-C or a closed pipe terminates the program.
  sigset_t blocked;
  sigemptyset(&blocked);
  ::posix_spawnattr_setsigmask(&attributes, &blocked);
  sigset_t by_default;
  sigemptyset(&by_default);
  sigaddset(&by_default, SIGPIPE);
  ::posix_spawnattr_setsigdefault(&attributes, &by_default);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const int error = ::posix_spawnp(pid, argv[0].c_str(), &actions, &attributes, Pointers(argv).data(),
                                   Pointers(environment).data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  return error;
}

// Reads until the end of the stream, or until more than kMaxOutputBytes have been read.
std::string ReadProgramOutput(int descriptor) {
  std::string response;
  char buffer[4096];
  while (response.size() <= kMaxOutputBytes) {
    const ssize_t got = TEMP_FAILURE_RETRY(::read(descriptor, buffer, sizeof(buffer)));
    if (got <= 0) break;
    response.append(buffer, static_cast<size_t>(got));
  }
  return response;
}

// This process may have inherited an ignored SIGCHLD, which would make the kernel discard exit statuses.
void KeepChildExitStatuses() { ::signal(SIGCHLD, SIG_DFL); }

}  // namespace

StatusOr<std::unique_ptr<Process>> PosixProcessLauncher::Launch(Executor& executor, const ProcessSpec& spec) {
  auto* loop = dynamic_cast<EventLoop*>(&executor);
  DOHLE_CHECK(loop != nullptr && Executor::Current() == &executor);
  if (spec.argv.empty()) return InvalidArgumentError("the command is empty");
  KeepChildExitStatuses();
  std::vector<std::string> argv = spec.argv;
  std::vector<std::string> environment;
  for (const auto& [name, value] : spec.environment) environment.push_back(name + "=" + value);
  if (spec.inherit_environment) environment = OurEnvironmentWith(spec.environment);
  Plan plan{Pointers(argv), Pointers(environment)};
  plan.search_path = spec.inherit_environment;
  if (!spec.working_directory.empty()) plan.directory = spec.working_directory.c_str();
  const UniqueFd input(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  UniqueFd output;
  UniqueFd captured;
  int ends[2];
  if (spec.capture_output) {
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
      return ErrnoStatus(errno, "capture the output of", spec.argv[0]);
    captured = UniqueFd(ends[0]);
    output = UniqueFd(ends[1]);
    ::fcntl(captured.get(), F_SETFL, O_NONBLOCK);
  } else if (!spec.output_file.empty()) {
    output = UniqueFd(::open(spec.output_file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
    if (!output.valid()) return ErrnoStatus(errno, "open", spec.output_file);
  }
  if (::pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "create a pipe for", spec.argv[0]);
  const UniqueFd failure_read(ends[0]);
  UniqueFd failure_write(ends[1]);
  plan.input = input.get();
  plan.output = output.get();
  plan.failure = failure_write.get();
  plan.parent = ::getpid();

  const pid_t pid = ::fork();
  if (pid < 0) return ErrnoStatus(errno, "start", spec.argv[0]);
  if (pid == 0) RunChild(plan);
  failure_write.Reset();
  const int error = ErrorOfChild(failure_read.get());
  if (error != 0) {
    ::waitpid(pid, nullptr, 0);
    return CodeOfExec(error, spec.argv[0]);
  }
  UniqueFd descriptor(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
  if (!descriptor.valid()) {
    const int reason = errno;
    ::kill(pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
    return ErrnoStatus(reason, "watch the process of", spec.argv[0]);
  }
  return std::make_unique<PosixProcess>(*loop, pid, std::move(descriptor), std::move(captured));
}

StatusOr<std::string> RunAndCaptureOutput(const CommandSpec& command) {
  if (command.argv.empty()) return InvalidArgumentError("the command is empty");
  KeepChildExitStatuses();
  const std::string& program = command.argv[0];
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "create a pipe for", program);
  UniqueFd reads(ends[0]);
  UniqueFd writes(ends[1]);
  pid_t pid = 0;
  const int error = SpawnProgram(command, writes.get(), &pid);
  if (error != 0) return CodeOfExec(error, program);
  writes.Reset();
  std::string response = ReadProgramOutput(reads.get());
  reads.Reset();  // Closing the pipe terminates a program that never stops writing.
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
  if (response.size() > kMaxOutputBytes)
    return InvalidArgumentError("{} wrote more than {} bytes of output", program, kMaxOutputBytes);
  const ExitStatus exit = ExitOf(status);
  if (exit.code == 0 && exit.signal == 0) return response;
  return InvalidArgumentError("{} failed with {}", program, ToString(exit));
}

std::string OwnProgramPath() {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::read_symlink("/proc/self/exe", error);
  return error ? "" : path.string();
}

}  // namespace dohle::env
