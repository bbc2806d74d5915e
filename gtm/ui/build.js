// SPDX-License-Identifier: Apache-2.0
//
// Makes dist/ of src/. dist/ is committed, so that gtmd builds without Node.
//
//   node build.js           writes dist/
//   node build.js --check   exit 1 if dist/ is not what the sources give, byte for byte
import {build} from 'esbuild';
import console from 'node:console';
import {createHash} from 'node:crypto';
import {readdirSync, readFileSync, statSync, writeFileSync} from 'node:fs';
import {basename} from 'node:path';
import process from 'node:process';

process.chdir(import.meta.dirname);

/**
 * Of all that dist/ is made of. tests/lint/check_page.py works out the same without Node.
 * @returns {string}
 */
function digest() {
  const sources = readdirSync('src', {recursive: true, encoding: 'utf8'}).map((name) => `src/${name}`);
  const hash = createHash('sha256');
  for (const path of ['build.js', 'package-lock.json', 'tsconfig.json', ...sources].sort()) {
    if (statSync(path).isFile()) hash.update(`${path}\0`).update(readFileSync(path)).update('\0');
  }
  return hash.digest('hex');
}

/**
 * Their licences ask to go with every copy.
 * @returns {string}
 */
function notices() {
  return ['preact', 'uplot']
    .map((name) => `${name}: ${readFileSync(`node_modules/${name}/LICENSE`, 'utf8').trim()}`)
    .join('\n\n');
}

const made = await build({
  entryPoints: {app: 'src/main.tsx', style: 'src/style/style.css'},
  absWorkingDir: process.cwd(),
  outdir: 'dist',
  bundle: true,
  minify: true,
  lineLimit: 500,
  target: ['chrome111', 'firefox115', 'safari16.4'],
  banner: {js: `/* Made by build.js of sources ${digest()}\nSPDX-License-Identifier: Apache-2.0 AND MIT\n\n${notices()} */`},
  write: false,
});
const files = new Map(made.outputFiles.map((file) => [basename(file.path), file.text]));
for (const name of ['index.html', 'mark.svg']) files.set(name, readFileSync(`src/${name}`, 'utf8'));

for (const [name, text] of files) {
  if (!process.argv.includes('--check')) {
    writeFileSync(`dist/${name}`, text);
  } else if (readFileSync(`dist/${name}`, 'utf8') !== text) {
    console.error(`gtm/ui/dist/${name} is not what its sources give: tests/ui/run --write`);
    process.exitCode = 1;
  }
}
