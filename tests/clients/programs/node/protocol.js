// Implements the parts of the protocol in ../../README.md that the JavaScript programs share.
const { createInterface } = require('readline');

const [role, bootstrap, topic, group] = process.argv.slice(2);
const say = (...words) => process.stdout.write(words.join(' ') + '\n');

// Passes the records of standard input to `send`. Neither library keeps the order of concurrent calls, so the records
// that arrive during one call form the batch of the next.
async function sendInput(send) {
  const waiting = [];
  let previous = Promise.resolve();
  say('ready');
  for await (const line of createInterface({ input: process.stdin })) {
    const [key, value] = line.split(' ');
    if (waiting.push({ key, value }) > 1) continue;
    previous = previous.then(() => {
      const batch = waiting.splice(0);
      return send(batch).then(
        () => batch.forEach(({ value }) => say('acked', value)),
        (error) => batch.forEach(({ value }) => say('failed', value, describe(error))));
    });
  }
}

function describe(error) {
  const cause = error.errors?.at(-1) ?? error.cause;
  return error.message.replaceAll('\n', ' ') + (cause ? ` ${describe(cause)}` : '');
}

function endOfInput() {
  say('ready');
  return new Promise((resolve) => process.stdin.on('end', resolve).resume());
}

function fail(error) {
  console.error(error);
  console.error(describe(error));
  process.exit(1);
}

const run = (roles) => roles[role]().then(() => process.exit(0), fail);

module.exports = { brokers: bootstrap.split(','), topic, group, say, sendInput, endOfInput, fail, run };
