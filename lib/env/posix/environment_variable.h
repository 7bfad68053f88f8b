// Reads the environment of the process. It is meant for the startup code of a program.
#pragma once

#include <map>
#include <string>

namespace dohle::env {

// Returns the value of the variable, or an empty string if it is not set. No other thread may modify the
// environment during the call.
std::string EnvironmentVariable(const char* name);
// Returns all variables by their names.
std::map<std::string, std::string, std::less<>> EnvironmentVariables();

}  // namespace dohle::env
