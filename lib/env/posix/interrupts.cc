#include "lib/env/posix/interrupts.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <initializer_list>

namespace dohle::env {
namespace {

std::atomic<bool> interrupt_arrived = false;
std::atomic<unsigned> interrupt_grace_seconds = 0;

void InstallHandler(int number, void (*handler)(int)) {
  struct sigaction action = {};
  action.sa_handler = handler;
  action.sa_flags = SA_RESTART;
  ::sigaction(number, &action, nullptr);
}

void ExitOnAlarm(int) { ::_exit(1); }

// A second signal does not end the process, because timeout(1) sends its signal twice.
void RecordInterrupt(int) {
  if (!interrupt_arrived.exchange(true)) ::alarm(interrupt_grace_seconds);
}

}  // namespace

void CatchInterrupts(unsigned grace_seconds) {
  interrupt_grace_seconds = grace_seconds;
  InstallHandler(SIGALRM, ExitOnAlarm);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    // nohup(1) relies on SIGHUP staying ignored.
    struct sigaction current = {};
    ::sigaction(number, nullptr, &current);
    if (number != SIGHUP || current.sa_handler != SIG_IGN) InstallHandler(number, RecordInterrupt);
  }
}

bool WasInterrupted() { return interrupt_arrived; }

void RunSilentlyFor(unsigned seconds) {
  if (const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC); null >= 0) {
    ::dup2(null, STDIN_FILENO);
    ::dup2(null, STDERR_FILENO);
  }
  InstallHandler(SIGALRM, ExitOnAlarm);
  ::alarm(seconds);
}

}  // namespace dohle::env
