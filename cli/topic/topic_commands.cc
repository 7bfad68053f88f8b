#include "cli/topic/topic_commands.h"

#include "cli/topic/topic_changes.h"
#include "cli/topic/topic_consumer.h"
#include "cli/topic/topic_producer.h"
#include "cli/topic/topic_recall.h"
#include "cli/topic/topic_reports.h"

namespace dohle::cli {

Subject TopicCommands() {
  return {"topic",
          "Manages topics, and writes and reads their records.",
          {TopicListCommand(), TopicDescribeCommand(), TopicCreateCommand(), TopicAlterCommand(),
           TopicDeleteCommand(), TopicTrimCommand(), TopicRecallCommand(), TopicProduceCommand(),
           TopicConsumeCommand()}};
}

}  // namespace dohle::cli
