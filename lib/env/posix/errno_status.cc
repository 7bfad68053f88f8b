#include "lib/env/posix/errno_status.h"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "lib/env/file_system.h"

namespace dohle::env {
namespace {

struct KnownErrno {
  int error;
  StatusCode code;
  std::string_view advice = "";  // It is appended to the message.
};

constexpr KnownErrno kKnownErrnos[] = {
    {ENOENT, StatusCode::kNotFound},
    {EEXIST, StatusCode::kAlreadyExists},
    {ENOSPC, StatusCode::kResourceExhausted, "; free space or add a disk"},
    {EDQUOT, StatusCode::kResourceExhausted, "; raise the quota or free space"},
    {EMFILE, StatusCode::kResourceExhausted, "; raise the process's limit of open files (ulimit -n)"},
    {ENFILE, StatusCode::kResourceExhausted, "; raise the system's limit of open files (fs.file-max)"},
    {ENOMEM, StatusCode::kResourceExhausted},
    {ENOBUFS, StatusCode::kResourceExhausted},
    {EFBIG, StatusCode::kResourceExhausted},
    {EROFS, StatusCode::kPermissionDenied,
     "; the file system is mounted read-only, so check the kernel log for disk errors"},
    {EACCES, StatusCode::kPermissionDenied},
    {EPERM, StatusCode::kPermissionDenied},
    {EIO, StatusCode::kDataLoss, "; the device may be failing, so check the kernel log"},
    {EUCLEAN, StatusCode::kDataLoss},
    {ENXIO, StatusCode::kDataLoss},
    {ENODEV, StatusCode::kDataLoss},
    {EBADMSG, StatusCode::kDataLoss},
    {EINVAL, StatusCode::kInvalidArgument},
    {ENAMETOOLONG, StatusCode::kInvalidArgument},
    {EADDRNOTAVAIL, StatusCode::kInvalidArgument},
    {EISDIR, StatusCode::kFailedPrecondition},
    {ENOTDIR, StatusCode::kFailedPrecondition},
    {ENOTEMPTY, StatusCode::kFailedPrecondition},
    {EADDRINUSE, StatusCode::kFailedPrecondition,
     "; stop the program that holds the port, or configure another port"},
    {EXDEV, StatusCode::kFailedPrecondition},
    {EBUSY, StatusCode::kFailedPrecondition},
    {ECONNREFUSED, StatusCode::kUnavailable},
    {ECONNRESET, StatusCode::kUnavailable},
    {ECONNABORTED, StatusCode::kUnavailable},
    {EHOSTUNREACH, StatusCode::kUnavailable},
    {ENETUNREACH, StatusCode::kUnavailable},
    {EPIPE, StatusCode::kUnavailable},
    {ETIMEDOUT, StatusCode::kDeadlineExceeded},
};

}  // namespace

Status ErrnoStatus(int error, std::string_view what, std::string_view subject) {
  const KnownErrno* found = std::ranges::find(kKnownErrnos, error, &KnownErrno::error);
  const KnownErrno known =
      found == std::end(kKnownErrnos) ? KnownErrno{error, StatusCode::kInternal} : *found;
  Status status = MakeStatus(known.code, "cannot {} {}: {}{}", what, subject,
                             std::generic_category().message(error), known.advice);
  return absl::IsDataLoss(status) ? MarkDeviceFailure(std::move(status)) : status;
}

}  // namespace dohle::env
