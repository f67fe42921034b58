/** Recognises the formats of medical volumes. medoid does not read them, but a training script can. */
import { open } from 'node:fs/promises'
import { printable } from '../../util/coded-error.ts'

const formats = [
  ['NIfTI', /\.nii(?:\.gz)?$/i],
  ['DICOM', /\.(?:dcm|dicom|ima)$|(?:^|[\\/])DICOMDIR$/i],
  ['NRRD', /\.(?:nrrd|nhdr)$/i],
  ['MetaImage', /\.mh[ad]$/i],
] as const

/** DICOM files often have no extension. This many files are opened to look for its signature. */
const maxOpened = 8

/** Whether the file has `DICM` after a preamble of 128 bytes (DICOM PS3.10, section 7.1). */
async function hasDicomSignature(file: string): Promise<boolean> {
  const handle = await open(file)
  try {
    const { buffer } = await handle.read(Buffer.alloc(4), 0, 4, 128)
    return buffer.toString('latin1') === 'DICM'
  } finally {
    await handle.close()
  }
}

/** Returns what to do with medical volumes among `files`, without a full stop; undefined if there are none. */
export async function medicalRemedy(files: readonly string[]): Promise<string | undefined> {
  const remedy = (format: string, file: string) =>
    `${printable(file)} has the format ${format}, which medoid does not read. Read such files in your own training script, for example with MONAI, and run it with --trainer (docs/guides/scripts.md)`
  for (const [format, pattern] of formats) {
    const file = files.find((name) => pattern.test(name))
    if (file !== undefined) return remedy(format, file)
  }
  for (const file of files.filter((name) => !/\.[a-z]+$/i.test(name)).slice(0, maxOpened))
    if (await hasDicomSignature(file).catch(() => false)) return remedy('DICOM', file)
  return undefined
}
