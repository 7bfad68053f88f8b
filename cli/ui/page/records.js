// Shows records in the dialog. Their bytes appear as text if they are UTF-8, and in hexadecimal otherwise.
import { get } from "./api.js";
import { $, counted, element, fill, sentence, size } from "./view.js";

const TIMEOUT_MS = 40_000;
let reload = () => {};
let requests = 0;

// A field is null, or its size followed by its first bytes in Base64.
function textOf(field) {
  if (!field) return "(null)";
  const [length, encoded] = field, bytes = Uint8Array.from(atob(encoded), (c) => c.charCodeAt(0));
  const cut = bytes.length < length, rest = cut ? ` … (${size(length - bytes.length)} more)` : "";
  try {
    // A stream may end in the middle of a character.
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes, { stream: cut }) + rest;
  } catch {
    return `(binary) ${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ")}${rest}`;
  }
}

function articleOf(record) {
  const date = new Date(record.time), omitted = record.headerCount - record.headers.length;
  const timeless = record.time < 0 || isNaN(date);
  const time = timeless ? "No valid time" : date.toISOString().replace("T", " ").replace("Z", " UTC");
  return element("article", "", [
    element("div", "line", [
      element("b", "", `Partition ${record.partition}, offset ${record.offset}`),
      element("span", "note", record.value && size(record.value[0])),
      element("time", "", time),
    ]),
    record.key && element("p", "", "Key ", element("code", "", textOf(record.key))),
    record.headers.map((header) => element("p", "", "Header ", element("code", "", header.map(textOf).join(": ")))),
    omitted > 0 && element("p", "", `The page omits ${counted(omitted, "header")}.`),
    element("pre", "", textOf(record.value)),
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
}

function openDialog(title, withPartition, action) {
  fill($("records-title"), title);
  Object.assign($("records-partition"), { hidden: !withPartition, value: "" });
  $("records-reload").hidden = !withPartition;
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

export function showOldestUnread({ name, oldest, records }) {
  openDialog(`The oldest unread record of ${name}`, false, () => {
    if (oldest) return load(oldest, `The group has not committed this record of the topic ${oldest.topic} yet.`);
    const text = records === 0 ? "The group has read all records." : "The group's position is unknown.";
    fill($("records-list"), element("p", "empty", text));
  });
}

$("records-reload").onclick = $("records-partition").onchange = () => reload();
$("records-close").onclick = () => $("records").close();
