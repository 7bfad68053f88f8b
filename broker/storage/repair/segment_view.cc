#include "broker/storage/repair/segment_view.h"

namespace dohle::storage {

StatusOr<SegmentView> SegmentView::Open(const Log& log, Offset offset, bool gaps_allowed) {
  const SegmentList& segments = log.segments();
  const size_t index = segments.IndexOf(offset);
  SegmentView view;
  view.file_system = &log.file_system();
  view.directory = log.directory();
  view.base_offset = segments.at(index).base_offset();
  view.size_bytes = segments.at(index).size();
  view.generation = segments.generation();
  view.active = segments.is_active(index);
  view.rules.local_start_offset = log.local_start_offset();
  view.rules.end_offset = segments.EndOf(index, log.log_end_offset());
  view.rules.gaps_allowed = gaps_allowed;
  view.rules.epochs = log.epochs();
  if (view.size_bytes == 0) return view;
  auto file = view.file_system->Open(view.Place().Path(kLogSuffix), env::OpenMode::kReadOnly);
  if (!file.ok() && !absl::IsNotFound(file.status())) return file.status();
  if (file.ok()) view.file = *std::move(file);
  return view;
}

Segment* SegmentView::FindIn(const Log& log) const {
  const SegmentList& segments = log.segments();
  if (segments.generation() != generation || log.directory() != directory || !segments.HasBase(base_offset))
    return nullptr;
  const size_t index = segments.IndexOf(base_offset);
  Segment& segment = segments.at(index);
  if (active) return segment.size() >= size_bytes ? &segment : nullptr;
  const bool same = segment.size() == size_bytes && index + 1 < segments.size() &&
                    segments.at(index + 1).base_offset() == rules.end_offset;
  return same ? &segment : nullptr;
}

}  // namespace dohle::storage
