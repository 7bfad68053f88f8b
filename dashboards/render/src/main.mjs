// Bundles page.jsx, opens each dashboard in headless Chromium, and saves it as a PNG file. It then clicks on a
// broker, a topic and a consumer group in the overview, and saves the dashboards that open. It fails if a query
// or a component fails. dashboards/screenshots.py passes the settings as JSON on the standard input.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const settings = JSON.parse(readFileSync(0, 'utf8'));
const require = createRequire(path.join(settings.modules, 'resolver.js'));
const ORIGIN = 'http://localhost';
const HTML = '<!doctype html><meta charset="utf-8"><base href="/"><link rel="stylesheet" href="page.css"><body style="margin: 0"><div id="root"></div><script src="page.js"></script>';

async function bundle() {
  const { outputFiles } = await require('esbuild').build({
    entryPoints: [fileURLToPath(new URL('page.jsx', import.meta.url))], bundle: true, write: false, outdir: '/', jsx: 'automatic',
    nodePaths: [settings.modules], loader: { '.woff': 'empty', '.woff2': 'dataurl' }, logLevel: 'error',
    external: ['monaco-editor'], // No panel uses this large editor.
    // The ES modules of these packages rely on webpack's handling of default imports, so the CommonJS builds are used.
    alias: Object.fromEntries(['@grafana/data', '@grafana/ui'].map((name) => [name, require.resolve(name)])),
    define: { 'process.env.NODE_ENV': '"production"', global: 'window' },
  });
  return new Map(outputFiles.map((file) => [file.path, file.text]));
}

function serve(route, files) {
  const { pathname } = new URL(route.request().url());
  if (pathname.startsWith('/d/')) return route.fulfill({ body: HTML, contentType: 'text/html' });
  if (files.has(pathname)) return route.fulfill({ body: files.get(pathname), contentType: `text/${pathname.endsWith('css') ? 'css' : 'javascript'}` });
  return route.fulfill({ path: path.join(settings.modules, '@grafana/ui/dist', pathname) }).catch(() => route.fulfill({ status: 404 }));
}

async function save(page, name, errors) {
  const { graphs } = await page.evaluate(() => window.shown).catch((error) => errors.push(error.message));
  if (errors.length) throw new Error(`${name}: ${errors.join('\n')}`);
  await page.waitForFunction((count) => document.querySelectorAll('.uplot canvas').length === count, graphs);
  await page.waitForLoadState('networkidle');
  const { width, height } = await page.locator('#page').boundingBox();
  await page.setViewportSize({ width, height: Math.ceil(height) });
  const shoot = async (file, omittedRow) => {
    const clip = omittedRow && { x: 0, y: 0, width, height: (await page.getByText(omittedRow).boundingBox()).y };
    await page.screenshot({ path: path.join(settings.output, `${file}.png`), clip });
  };
  await shoot(name, settings.omittedRows[name]);
  if (name === 'overview') {
    await shoot('first-screen', settings.dashboards.find(({ uid }) => uid === 'dohle-overview').panels.find(({ type }) => type === 'row').title);
  }
}

const files = await bundle();
const browser = await require('playwright-core').chromium.launch({
  executablePath: settings.chromium, args: ['--disable-gpu', '--disable-features=LocalNetworkAccessChecks'],
});
try {
  const page = await browser.newPage({ viewport: { width: 1600, height: 900 }, locale: 'en-US' });
  page.setDefaultTimeout(180_000);
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.stack));
  await page.addInitScript((value) => { window.settings = value; }, settings);
  await page.route(`${ORIGIN}/**`, (route) => serve(route, files));
  for (const { uid } of settings.dashboards) {
    await page.goto(`${ORIGIN}/d/${uid}`);
    await save(page, uid.replace('dohle-', ''), errors);
  }
  for (const variable of ['broker', 'topic', 'group']) {
    await page.goto(`${ORIGIN}/d/dohle-overview`);
    await page.locator(`a[href*="var-${variable}="]`).first().click();
    await page.waitForURL((url) => url.searchParams.has(`var-${variable}`));
    await save(page, `one-${variable}`, errors);
  }
} finally {
  await browser.close();
}
