// Shows records in the dialog. Their bytes appear as text if they are UTF-8, and in hexadecimal otherwise. If the
// server has decoded a key or a value with a schema, its JSON appears instead.
import { get } from "./api.js";
import { $, counted, element, fill, sentence, size } from "./view.js";

const RETRY_MS = 2_000;
const TIMEOUT_MS = 40_000;
let reload = () => {};
let requests = 0;

// A field is null, or its size followed by its first bytes in Base64.
function textOf(field, binary = false) {
  if (!field) return "(null)";
  const [length, encoded] = field, bytes = Uint8Array.from(atob(encoded), (c) => c.charCodeAt(0));
  const cut = bytes.length < length, rest = cut ? ` … (${size(length - bytes.length)} more)` : "";
  const hex = () => `(binary) ${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ")}${rest}`;
  if (binary) return hex();
  try {
    // A stream may end in the middle of a character.
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes, { stream: cut }) + rest;
  } catch {
    return hex();
  }
}

// Puts each member of the outermost object on its own line. JSON.parse() would round large numbers, and it would
// refuse a text that has been cut.
function withLineBreaks(json) {
  if (!json.startsWith('{"')) return json;
  let depth = 0;
  return json.replace(/"(?:\\.|[^"\\])*"?|[{}[\],:]/g, (token) => {
    if (token === "{" || token === "[") return ++depth === 1 ? "{\n  " : token;
    if (token === "}" || token === "]") return --depth === 0 ? "\n}" : token;
    if (token === ",") return depth === 1 ? ",\n  " : ", ";
    return token === ":" ? ": " : token;
  });
}

const failure = (part, reason) => reason && element("p", "warning", `The ${part} is shown as bytes: ${reason}.`);

function articleOf(record) {
  const date = new Date(record.time), omitted = record.headerCount - record.headers.length;
  const timeless = record.time < 0 || isNaN(date);
  const time = timeless ? "No valid time" : date.toISOString().replace("T", " ").replace("Z", " UTC");
  const value = record.valueJson ? withLineBreaks(textOf(record.valueJson)) : textOf(record.value, record.valueError);
  return element("article", "", [
    element("div", "line", [
      element("b", "", `Partition ${record.partition}, offset ${record.offset}`),
      element("span", "note", record.value && size(record.value[0])),
      element("time", "", time),
    ]),
    record.key && element("p", "", "Key ", element("code", "", textOf(record.keyJson ?? record.key, record.keyError))),
    failure("key", record.keyError),
    record.headers.map(([key, value]) =>
      element("p", "", "Header ", element("code", "", `${textOf(key)}: ${textOf(value)}`))),
    omitted > 0 && element("p", "", `The page omits ${counted(omitted, "header")}.`),
    failure("value", record.valueError),
    element("pre", "", value),
  ]);
}

async function load(query, introduction) {
  const request = ++requests;
  fill($("records-list"), element("p", "empty", "Reading the records…"));
  const path = `/api/records?${new URLSearchParams(query)}`;
  const result = await get(path, TIMEOUT_MS).catch((error) => ({ error: error.message }));
  if (request !== requests) return;
  const { records = [], notes = [result.error] } = result;
  fill($("records-list"), [
    [introduction, ...notes].map((note) => note && element("p", "warning", sentence(note))),
    records.map(articleOf),
    !records.length && !notes.length && element("p", "empty", "There are no records to show."),
  ]);
  // The server learns the new leader with its next observation. Records that the user may be reading stay in place.
  if (result.leaderMoved && !records.length)
    setTimeout(() => request === requests && $("records").open && load(query, introduction), RETRY_MS);
}

function openDialog(title, withPartition, action) {
  fill($("records-title"), title);
  Object.assign($("records-partition"), { hidden: !withPartition, value: "" });
  $("records-reload").hidden = !withPartition;
  $("group").hidden = withPartition;
  $("records").showModal();
  ++requests;
  reload = action;
  reload();
}

export function showNewestRecords(topic) {
  openDialog(`The newest records of ${topic}`, true, () => {
    const partition = $("records-partition").value;
    load(partition === "" ? { topic } : { topic, partition });
  });
}

// Shows the record below the details of the group, which group.js fills in.
export function showOldestUnread({ name, oldest, records }) {
  openDialog(`The group ${name}`, false, () => {
    if (oldest) return load(oldest, `The group has not committed this record of the topic ${oldest.topic} yet.`);
    const text = records === 0 ? "The group has read all records." : "The group's position is unknown.";
    fill($("records-list"), element("p", "empty", text));
  });
}

$("records-reload").onclick = $("records-partition").onchange = () => reload();
$("records-close").onclick = () => $("records").close();
