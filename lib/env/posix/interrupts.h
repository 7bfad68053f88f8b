// Controls how a command-line program ends. The functions change the whole process, and they use its only alarm
// timer. They do not work with a PosixEnv that owns the process.
#pragma once

namespace dohle::env {

// From now on, SIGINT, SIGTERM and SIGHUP only make WasInterrupted() return true, so that the program can clean up.
// If it still runs `grace_seconds` after the first signal, it exits with code 1.
void CatchInterrupts(unsigned grace_seconds);
// May be called on any thread.
bool WasInterrupted();

// Connects standard input and standard error to /dev/null, also for child processes, and exits with code 1 after
// `seconds`.
void RunSilentlyFor(unsigned seconds);

}  // namespace dohle::env
