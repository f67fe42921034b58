/** Lists the libraries that are linked into sharp's libvips, from the README and the versions.json of its package. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Component, cpeOf } from './licenses.ts'

/** The SPDX ids for the README's words. */
const licenseIds: Readonly<Record<string, readonly string[]>> = {
  'BSD 2-Clause': ['BSD-2-Clause'],
  // SPDX has no text of the patent licence. The library's notice links to it.
  'BSD 2-Clause + Alliance for Open Media Patent License 1.0': ['BSD-2-Clause'],
  'BSD 3-Clause': ['BSD-3-Clause'],
  'fontconfig License (BSD-like)': ['HPND-sell-variant'],
  'freetype License (BSD-like)': ['FTL'],
  LGPLv3: ['LGPL-3.0-or-later'],
  'libpng License': ['libpng-2.0'],
  'libtiff License (BSD-like)': ['libtiff'],
  'MIT License': ['MIT'],
  'Mozilla Public License 1.1': ['MPL-1.1'],
  'New BSD License': ['BSD-3-Clause'],
  'zlib License': ['Zlib'],
  'zlib License, IJG License, BSD 3-Clause': ['Zlib', 'IJG', 'BSD-3-Clause'],
}

/**
 * Vendor and product in the National Vulnerability Database. Scanners find a library in C only by these. No name is known
 * for the other parts, except for mozjpeg and libnsgif, which state no release.
 */
const products: Readonly<Record<string, string>> = {
  aom: 'aomedia:aomedia',
  cairo: 'cairographics:cairo',
  expat: 'libexpat_project:libexpat',
  fontconfig: 'fontconfig_project:fontconfig',
  freetype: 'freetype:freetype',
  fribidi: 'gnu:fribidi',
  glib: 'gnome:glib',
  harfbuzz: 'harfbuzz_project:harfbuzz',
  lcms: 'littlecms:little_cms',
  libarchive: 'libarchive:libarchive',
  libexif: 'libexif_project:libexif',
  libffi: 'libffi_project:libffi',
  libheif: 'struktur:libheif',
  libpng: 'libpng:libpng',
  librsvg: 'gnome:librsvg',
  libtiff: 'libtiff:libtiff',
  libvips: 'libvips:libvips',
  libwebp: 'webmproject:libwebp',
  libxml2: 'xmlsoft:libxml2',
  pango: 'gnome:pango',
  pixman: 'pixman:pixman',
}

/**
 * Throws if a library has no known licence.
 *
 * libvips ships as an unmodified shared library, so users may replace it, as the LGPL requires. Its package has no
 * licence texts. The standard texts from SPDX take their place, but lack each part's copyright line.
 */
export function libvipsParts(folder: string): Component[] {
  const versions: Record<string, string> = JSON.parse(readFileSync(join(folder, 'versions.json'), 'utf8'))
  const rows = readFileSync(join(folder, 'README.md'), 'utf8').matchAll(/^\| ([a-z][\w-]*) +\| (.+?) *\|$/gm)
  const parts = Array.from(rows, ([, name = '', terms = '']): Component => {
    const ids = licenseIds[terms.replaceAll(/\[(.+?)\]\(.+?\)/g, '$1')]
    if (ids === undefined) throw unknownLicense(name)
    const version = versions[versionKey(name)]
    const product = products[name]
    return {
      name,
      version,
      license: ids.join(' AND '),
      notices: [`Linked into libvips, and used under these terms: ${terms}`],
      standardLicenses: ids,
      ...(version !== undefined && { purl: `pkg:generic/${name}@${version}` }),
      ...(version !== undefined && product !== undefined && { cpe: cpeOf(product, version) }),
    }
  })
  const unlisted = Object.keys(versions).find((key) => !parts.some(({ name }) => versionKey(name) === key))
  if (unlisted !== undefined) throw unknownLicense(unlisted)
  return parts
}

const versionKey = (name: string) => (name === 'libultrahdr' ? 'uhdr' : name.replace(/^lib/, ''))

const unknownLicense = (name: string) =>
  new Error(`${name}, a part of libvips, has no licence text. Add its terms to scripts/packaging/libvips.ts.`)
