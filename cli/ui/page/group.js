// Shows the verdict on a consumer group, and the lag and the members of its partitions in the dialog.
import { get } from "./api.js";
import { showOldestUnread } from "./records.js";
import { $, UNKNOWN, counted, duration, element, number, sentence, update } from "./view.js";

const TIMEOUT_MS = 8_000;
const TONES = { KeepsUp: "healthy", CatchesUp: "hue0", FallsBehind: "degraded", Stuck: "unavailable", Stopped: "stopped" };
let shownName = null, loading = false;

// Returns the class that gives an element the colour of the group's verdict.
export const toneOf = (group) => TONES[group.verdict] ?? UNKNOWN;
export const verdictChip = (group) => element("span", `chip ${toneOf(group)}`, group.summary);

function membersCell(members) {
  const names = members?.map(({ client, host }) => `${client} at ${host.replace(/^\//, "")}`);
  const cell = element("td", "", names ? names.join(", ") || "none" : UNKNOWN);
  cell.title = members?.map(({ id }) => id).join("\n") ?? "";
  return cell;
}

function detailsOf(group, { explanation, partitions, omitted }) {
  const headings = ["Partition", "Lag in records", "Lag in seconds", "Member"].map((text) => element("th", "", text));
  const rows = partitions.map(({ topic, partition, named, records, seconds, members }) =>
    element("tr", named && `named ${toneOf(group)}`, [
      [`${topic}-${partition}`, number(records), duration(seconds)].map((text) => element("td", "", text)),
      membersCell(members),
    ]));
  return [
    element("p", "", verdictChip(group), sentence(explanation)),
    rows.length > 0 && element("table", "", element("thead", "", element("tr", "", headings)), element("tbody", "", rows)),
    omitted > 0 && element("p", "note", `The page omits ${counted(omitted, "partition")} without a longer lag.`),
  ];
}

// Refreshes the dialog if it shows a group. `groups` is missing while the lag is unknown.
export async function updateGroup(groups) {
  if (loading || !$("records").open || $("group").hidden) return;
  const group = groups?.find(({ name }) => name === shownName);
  if (!group) return update($("group-details"), element("p", "warning", "Nothing is known about this group now."));
  const hex = Array.from(new TextEncoder().encode(group.name), (byte) => byte.toString(16).padStart(2, "0")).join("");
  loading = true;
  const details = await get(`/api/group?name=${hex}`, TIMEOUT_MS).catch((error) => ({ error: error.message }));
  loading = false;
  if (group.name !== shownName) return;
  update($("group-details"), details.error ? element("p", "warning", details.error) : detailsOf(group, details));
}

export function showGroup(group) {
  shownName = group.name;
  update($("group-details"), element("p", "", verdictChip(group)));
  showOldestUnread(group);
  updateGroup([group]);
}
