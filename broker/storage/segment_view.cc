#include "broker/storage/segment_view.h"

#include "broker/storage/segment_list.h"

namespace dohle::storage {

StatusOr<SegmentView> SegmentView::Open(Log& log, Offset offset, bool gaps_allowed) {
  SegmentList& segments = *log.segments_;
  const size_t index = segments.IndexOf(offset);
  SegmentView view;
  view.file_system = log.file_system_;
  view.directory = log.directory_;
  view.base_offset = segments.at(index).base_offset();
  view.size_bytes = segments.at(index).size();
  view.generation = log.generation_;
  view.active = index + 1 == segments.size();
  view.rules.log_start_offset = log.log_start_offset_;
  view.rules.end_offset = view.active ? log.log_end_offset_ : segments.at(index + 1).base_offset();
  view.rules.gaps_allowed = gaps_allowed;
  view.rules.epochs = *log.epochs_;
  if (view.size_bytes == 0) return view;
  auto file = view.file_system->Open(view.Place().Path(kLogSuffix), env::OpenMode::kReadOnly);
  if (!file.ok() && !absl::IsNotFound(file.status())) return file.status();
  if (file.ok()) view.file = *std::move(file);
  return view;
}

Segment* SegmentView::FindIn(Log& log) const {
  SegmentList& segments = *log.segments_;
  if (log.generation_ != generation || log.directory_ != directory || !segments.HasBase(base_offset))
    return nullptr;
  const size_t index = segments.IndexOf(base_offset);
  Segment& segment = segments.at(index);
  if (active) return segment.size() >= size_bytes ? &segment : nullptr;
  const bool same = segment.size() == size_bytes && index + 1 < segments.size() &&
                    segments.at(index + 1).base_offset() == rules.end_offset;
  return same ? &segment : nullptr;
}

}  // namespace dohle::storage
