// Shows the link: its problems, and the lag of its topics with what their promotion waits for.
import { $, UNKNOWN, counted, duration, element, inWords, number, sentence, update } from "./view.js";

const SHOWN_TOPICS = 10, SHOWN_PROBLEMS = 5;
const HEADINGS = ["Topic", "Phase", "Lag in records", "Lag in seconds", "A promotion waits for"];

const isMirror = (topic) => topic.phase !== "Promoted" && topic.phase !== "NotCopied";
const warning = (text) => element("p", "warning", sentence(text));

function tableOf(link) {
  // The mirrors with an unknown lag come first, followed by those with the longest lag in whole minutes.
  const rank = (topic) => (isMirror(topic) ? Math.floor((topic.lag_seconds ?? 1e12) / 60) : -1);
  const rows = link.topics.toSorted((a, b) => rank(b) - rank(a)).slice(0, SHOWN_TOPICS).map((topic) => [
    topic.topic,
    inWords(topic.phase),
    isMirror(topic) && number(topic.lag_records),
    isMirror(topic) && duration(topic.lag_seconds),
    sentence(link.blockers.find((blocker) => blocker.topic === topic.topic)?.promotion_waits_for ?? ""),
  ]);
  const line = (tag, cells) => element("tr", "", cells.map((cell) => element(tag, "", cell)));
  return element("table", "", line("th", HEADINGS), rows.map((cells) => line("td", cells)));
}

// `link` is the link's part of the snapshot. While it is unknown, the card is shown only if it was shown before.
export function showLink(link) {
  const known = link && !link.error;
  if (known) $("link").hidden = !link.source && !link.topics.length;
  const [className, state] = !known ? [UNKNOWN, "Unknown"]
    : link.problems.length ? ["degraded", counted(link.problems.length, "problem")]
    : link.source_responds ? ["healthy", "Connected"] : [UNKNOWN, "Not connected"];
  $("link-state").className = `chip ${className}`;
  update($("link-state"), state);
  const parts = known ? [link.source, counted(link.topics.length, "topic"), counted(link.group_count, "group")] : [];
  update($("link-note"), parts.filter(Boolean).join(" · "));
  if (!known) return update($("link-details"), warning(`The link's state is unknown${link ? `: ${link.error}` : "."}`));
  const problems = link.problems.slice(0, SHOWN_PROBLEMS).map(({ problem }) => warning(problem));
  const omits = link.topics.length > SHOWN_TOPICS || link.problems.length > SHOWN_PROBLEMS;
  const rest = omits && element("p", "note", sentence("`dohle link status` shows the rest."));
  update($("link-details"), problems, link.topics.length > 0 && tableOf(link), rest);
}
