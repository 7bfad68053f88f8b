// Draws the replica map, which has a row for each broker and a column for each partition. If the partitions do not
// fit, a column stands for several of them, and a click zooms into it.
import { $, counted, element, fill, number, update, visible } from "./view.js";

const NEW_FOR_MS = 120_000;
const MIN_COLUMN = 9, MAX_COLUMN = 46, MIN_ROW = 13, MAX_ROW = 70, HEAD = 44, TAIL = 108, TOPIC_GAP = 12;
// On a phone, a broker's name stands in a caption above its replicas, and the columns are wide enough for a finger.
const PHONE_WIDTH = 560, CAPTION = 20, PHONE_MARGIN = 4, MIN_PHONE_COLUMN = 15, PHONE_ROW = 50;
const AT_REST = { state: "healthy", behind: [], adding: [], removing: [] };

let latest = null; // The arguments of the last call of showMap().
let zoom = null; // The keys of the partitions that the user has zoomed into.
let describe = () => null; // Returns the column and the text for a point of the map.
let firstSeen = null; // Maps each broker, partition and replica to the time at which it appeared.

function shape(tag, className, attributes, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries({ class: className, ...attributes })) node.setAttribute(name, value);
  return fill(node, children);
}

// Returns the brokers and the partitions, and marks those that have appeared recently.
function modelOf(cluster, operator) {
  const now = Date.now(), seen = new Map();
  const isNew = (key) => {
    seen.set(key, firstSeen ? (firstSeen.get(key) ?? now) : 0);
    return now - seen.get(key) < NEW_FOR_MS;
  };
  const brokers = new Map();
  // The operator knows a new broker before that broker has registered.
  for (const { id } of operator?.brokers ?? []) brokers.set(id, { id, state: "pending" });
  for (const broker of cluster.brokers) brokers.set(broker.id, { ...broker });
  const partitions = cluster.topics.flatMap((topic) =>
    topic.partitions.map(([leader, replicas, details = AT_REST], index) => {
      const key = `${topic.name}/${index}`;
      for (const id of replicas) {
        if (!brokers.has(id) || brokers.get(id).state === "pending") brokers.set(id, { id, state: "unknown" });
      }
      // A replica appears when its copy is complete.
      const arrived = replicas.filter((id) => !details.adding.includes(id) && isNew(`${key}/${id}`));
      return { topic, index, key, leader, replicas, arrived, isNew: isNew(key), ...details };
    }),
  );
  for (const broker of brokers.values()) broker.isNew = isNew(broker.id);
  firstSeen = seen;
  return { brokers: [...brokers.values()].sort((a, b) => a.id - b.id), partitions };
}

function select(partitions) {
  const filter = $("map-filter").value.trim().toLowerCase();
  const internal = $("internal").checked, onlyChanges = $("map-changes").checked;
  return partitions.filter((p) => {
    if (!p.topic.name.toLowerCase().includes(filter) || (zoom && !zoom.has(p.key))) return false;
    if (!onlyChanges) return internal || !p.topic.internal || !["healthy", "unknown"].includes(p.state);
    return p.state !== "healthy" || p.adding.length || p.removing.length || p.arrived.length;
  });
}

// Returns the class of a replica that is not as it should be, or nothing.
function faultOf(partition, id) {
  if (partition.state === "unknown") return "unknown";
  if (partition.state === "unavailable" || (partition.state === "not writable" && partition.leader === id))
    return "failing";
  if (partition.adding.includes(id)) return "adding";
  return partition.behind.includes(id) ? "behind" : null;
}

// Gives each column its partitions and its left edge.
function layOut(partitions, left, width, minColumn) {
  const topics = new Set(partitions.map((p) => p.topic)).size;
  const perColumn = Math.ceil((partitions.length * minColumn) / width);
  const spare = width - partitions.length * minColumn;
  const gap = perColumn > 1 ? 0 : Math.min(TOPIC_GAP, spare / topics / 2);
  const count = Math.ceil(partitions.length / perColumn);
  const step = Math.min(MAX_COLUMN, (width - gap * (topics - 1)) / count);
  const columns = [];
  for (let i = 0, x = left; i < count; ++i, x += step) {
    const members = partitions.slice(i * perColumn, (i + 1) * perColumn);
    if (i > 0 && members[0].topic !== columns[i - 1].members[0].topic) x += gap;
    columns.push({ members, x });
  }
  return { columns, step, binned: perColumn > 1 };
}

// Returns the shapes for a broker's name, state and counts in one line above its replicas.
function drawCaption(broker, { tag, detail, leaders, replicas }, { y, width }) {
  const line = y + CAPTION / 2 + 3;
  return [
    shape("circle", `solid ${broker.state}`, { cx: 11, cy: line, r: 3.5 }),
    shape("text", "strong", { x: 20, y: line }, `Broker ${broker.id}`),
    shape("text", tag ? `tag ${tag === "new" ? "change" : tag}` : "", { x: 92, y: line }, tag || detail),
    shape("text", "end", { x: width - 8, y: line }, `leads ${leaders} of ${replicas}`),
  ];
}

// Returns the shapes for a broker's name and state to the left of its replicas, and for its counts to the right.
function drawMargins(broker, { tag, detail, leaders, replicas }, { y, row, width }) {
  const middle = y + row / 2, roomy = row >= 40;
  const line = roomy && (detail || tag) ? middle - 8 : middle;
  const aside = roomy ? { x: 24, y: middle + 9 } : { x: 86, y: middle };
  return [
    shape("circle", `solid ${broker.state}`, { cx: 14, cy: line, r: 3.5 }),
    shape("text", roomy ? "strong" : "", { x: 24, y: line }, `Broker ${broker.id}`),
    tag && shape("text", `tag ${tag === "new" ? "change" : tag}`, aside, tag),
    roomy && !tag && shape("text", "", aside, detail),
    shape("text", "end", { x: width - 66, y: middle }, leaders),
    shape("text", "end", { x: width - 12, y: middle }, replicas),
  ];
}

function drawBroker(broker, partitions, place, phone) {
  const { y, row, width } = place, roomy = row >= 40, gap = roomy ? 5 : 1;
  const known = partitions.every((p) => p.state !== "unknown");
  const labels = {
    tag: broker.state !== "online" ? broker.state : broker.isNew && "new",
    detail: (broker.rack || (broker.diskPercent != null ? `disk ${broker.diskPercent}% full` : "")).slice(0, 16),
    leaders: known ? number(partitions.filter((p) => p.leader === broker.id).length) : "?",
    replicas: number(partitions.length),
  };
  const lane = { x: 0, y: y + gap / 2, width, height: row - gap, rx: roomy ? 7 : 2 };
  return shape("g", "broker", {}, [
    shape("rect", broker.isNew ? "joined" : "lane", lane),
    ...(phone ? drawCaption : drawMargins)(broker, labels, place),
  ]);
}

function drawHeadings({ columns, step, binned }) {
  const shapes = [];
  for (let first = 0, last; first < columns.length; first = last + 1) {
    const { topic } = columns[first].members[0], { x } = columns[first];
    for (last = first; columns[last + 1]?.members[0].topic === topic; ) ++last;
    // Where the topics are too narrow for their names, the names mark positions, as in a dictionary.
    if (binned) last = Math.min(Math.max(last, first + Math.min(13, Math.ceil(120 / step))), columns.length - 1);
    const width = columns[last].x + step - x, letters = Math.floor(width / 7);
    const name = topic.name.length > letters ? `${topic.name.slice(0, letters - 1)}…` : topic.name;
    if (letters >= 4) shapes.push(shape("text", binned ? "" : "strong", { x: x + 2, y: binned ? 28 : 9 }, name));
    const rule = binned ? { x: x + 1, y: 37, width: 1, height: 5 } : { x: x + 2, y: 21, width: width - 4, height: 2 };
    shapes.push(shape("rect", `solid ${binned ? "unknown" : topic.hue}`, rule));
  }
  for (const { members: [partition], x } of binned ? [] : columns) {
    const at = { x: x + step / 2, y: 34 };
    if (step >= 7 * `${partition.index}`.length + 4)
      shapes.push(shape("text", partition.isNew ? "middle tag change" : "middle", at, partition.index));
  }
  return shapes;
}

function drawPartition(partition, x, step, row, middleOf) {
  const width = Math.min(step - Math.max(2, step / 4), 30);
  const height = Math.min(row - 3, Math.max(width, 20), row * 0.62 + 2);
  const center = x + step / 2, rx = Math.min(width, height) / 4;
  const box = (id, grow = 0) => ({
    x: center - width / 2 - grow, y: middleOf(id) - height / 2 - grow,
    width: width + 2 * grow, height: height + 2 * grow, rx: rx + grow,
  });
  const shapes = partition.replicas.map((id) => {
    const role = id === partition.leader ? "leader" : "follower";
    return shape("rect", `replica ${role} ${faultOf(partition, id) ?? partition.topic.hue}`, box(id));
  });
  for (const id of partition.arrived) shapes.push(shape("rect", "new", box(id, step > 20 ? 2 : 0)));
  partition.adding.forEach((target, i) => {
    if (partition.removing[i] === undefined) return;
    const from = middleOf(partition.removing[i]), to = middleOf(target);
    const head = Math.min(4, width / 3), back = to > from ? -head : head, tip = to - back / 2;
    const d = `M${center} ${from}V${tip}m${-head} ${back}l${head} ${-back}l${head} ${back}`;
    shapes.push(shape("path", "halo", { d }), shape("path", "arrow", { d }));
    shapes.push(shape("circle", "solid change", { cx: center, cy: from, r: head * 0.8 }));
  });
  return shapes;
}

// A cell of several replicas shows the worst of them, or else how many there are.
function drawBins({ columns, step }, row, middleOf) {
  const cells = columns.flatMap(({ members, x }) => {
    const byBroker = new Map();
    for (const partition of members) {
      for (const id of partition.replicas) {
        const cell = byBroker.get(id) ?? byBroker.set(id, { id, x, count: 0, marks: new Set() }).get(id);
        cell.count += 1;
        cell.marks.add(faultOf(partition, id) ?? (partition.arrived.includes(id) && "new"));
      }
    }
    return [...byBroker.values()];
  });
  const most = Math.max(...cells.map((cell) => cell.count)), height = Math.min(row - 3, 30);
  return cells.map(({ id, x, count, marks }) => {
    const box = { x: x + 1, y: middleOf(id) - height / 2, width: step - 2, height, rx: 1.5 };
    const fault = ["failing", "behind", "unknown", "adding"].find((mark) => marks.has(mark));
    if (fault) return shape("rect", `solid ${fault === "adding" ? "change" : fault}`, box);
    if (marks.has("new")) return shape("rect", "new", box);
    return shape("rect", "solid hue0", { ...box, "fill-opacity": (0.06 + (0.5 * count) / most).toFixed(2) });
  });
}

function textFor(members, broker) {
  const place = `Broker ${broker.id} (${[broker.state, broker.rack, broker.address].filter(Boolean).join(", ")})`;
  if (!members) return place;
  if (members.length > 1) {
    const count = members.filter((p) => p.replicas.includes(broker.id)).length;
    return `${members[0].key} to ${members.at(-1).key}\n${place} has ${counted(count, "replica")} of them.`;
  }
  const [p] = members;
  const facts = [["Leader", [p.leader ?? (p.state === "unknown" ? "unknown" : "none")]], ["Replicas", p.replicas],
    ["Out of sync", p.behind], ["Moving to", p.adding], ["Moving from", p.removing]];
  const lines = facts.filter(([, ids]) => ids.length).map(([name, ids]) => `${name}: ${ids.join(", ")}`);
  return [`${p.key} is ${p.state}`, ...lines].join("\n");
}

export function drawMap() {
  $("map-reset").hidden = !zoom;
  describe = () => null;
  if (!latest) {
    update($("map-note"));
    return update($("map"), element("p", "empty", "The replicas are unknown."));
  }
  const { brokers } = latest, partitions = select(latest.partitions), width = $("map").clientWidth;
  const phone = width < PHONE_WIDTH, caption = phone ? CAPTION : 0;
  const row = phone ? PHONE_ROW : Math.max(MIN_ROW, Math.min(MAX_ROW, Math.floor(280 / brokers.length)));
  const left = phone ? PHONE_MARGIN : row >= 40 ? 118 : 142, right = phone ? PHONE_MARGIN : TAIL;
  const layout = layOut(partitions, left, width - left - right, phone ? MIN_PHONE_COLUMN : MIN_COLUMN);
  const rows = new Map(brokers.map((broker, i) => [broker.id, { y: HEAD + i * row, row, width, held: [] }]));
  const middleOf = (id) => rows.get(id).y + (row + caption) / 2 - (phone ? 2 : 0);
  const cell = phone ? row - caption - 8 : row;
  for (const partition of partitions) for (const id of partition.replicas) rows.get(id).held.push(partition);

  const map = shape("svg", layout.binned ? "binned" : "", { width, height: HEAD + brokers.length * row }, [
    !phone && shape("text", "end", { x: width - 66, y: 34 }, "Leads"),
    !phone && shape("text", "end", { x: width - 12, y: 34 }, "Holds"),
    brokers.map((broker) => drawBroker(broker, rows.get(broker.id).held, rows.get(broker.id), phone)),
    drawHeadings(layout),
    layout.binned
      ? drawBins(layout, cell, middleOf)
      : layout.columns.map(({ members, x }) => drawPartition(members[0], x, layout.step, cell, middleOf)),
  ]);
  update($("map"), map);
  $("legend").className = layout.binned ? "binned" : "";
  const moving = partitions.filter((p) => p.adding.length || p.removing.length).length;
  const hidden = latest.partitions.length - partitions.length;
  update($("map-note"), counted(partitions.length, "partition"), moving > 0 && `, ${number(moving)} moving`,
    hidden > 0 && ` (${number(hidden)} more hidden)`);

  describe = (x, y) => {
    const broker = brokers[Math.floor((y - HEAD) / row)];
    const column = layout.columns.find((c) => x >= c.x && x < c.x + layout.step);
    return broker && { members: column?.members, text: textFor(column?.members, broker) };
  };
}

// `cluster` is missing if it is unknown, and `operator` also if there is none.
export function showMap(cluster, operator) {
  latest = cluster?.reachable ? modelOf(cluster, operator) : null;
  drawMap();
}

function pointedAt(event) {
  const { left, top } = $("map").getBoundingClientRect();
  return describe(event.clientX - left, event.clientY - top);
}

function zoomTo(members) {
  zoom = members && new Set(members.map((p) => p.key));
  drawMap();
}

function showTip(event) {
  const text = pointedAt(event)?.text;
  Object.assign($("tip"), { hidden: !text, textContent: visible(text ?? "") });
  $("tip").style.left = `${Math.max(0, Math.min(event.clientX + 14, innerWidth - 350))}px`;
  $("tip").style.top = `${event.clientY + 16}px`;
}

$("map").onpointermove = showTip;
$("map").onpointerleave = document.onscroll = () => ($("tip").hidden = true);
$("map").onclick = (event) => {
  const members = pointedAt(event)?.members;
  // A finger cannot hover, so a tap shows the details too.
  if (members?.length > 1) zoomTo(members);
  else showTip(event);
};
$("map-reset").onclick = $("map-filter").oninput = $("map-changes").onchange = () => zoomTo(null);
addEventListener("resize", drawMap);
