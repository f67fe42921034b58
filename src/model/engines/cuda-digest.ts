/** Checks the NuGet package from which CUDA's provider comes. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'

/** SHA-512 digests in base64, by version of onnxruntime-node. */
export type CudaDigests = Readonly<Record<string, string>>

/**
 * The `packageHash` of Microsoft.ML.OnnxRuntime.Gpu.Linux in NuGet's catalogue. That of 1.31.1 is second-hand: three
 * public projects pin this value.
 */
export const cudaDigests: CudaDigests = {
  '1.31.1': 'iB4gKnPUwfeJN01l5Yeuz40Uy1IM/8v1pj/DTrvslbqYNsMEBhw4Mp8LcJgDAGo7zkLlkSFqgJCV9zWXkMgdjQ==',
}

/** Throws unless there is a package below `directory`, and every package there has the digest `expected`. */
export async function checkDownload(directory: string, expected: string | undefined): Promise<void> {
  const packages = (await readdir(directory, { recursive: true })).filter((path) => path.endsWith('.nupkg'))
  if (packages.length === 0) throw new Error('the installer has left no package to check')
  for (const path of packages) {
    const hash = createHash('sha512')
    for await (const chunk of createReadStream(join(directory, path))) hash.update(chunk)
    const found = hash.digest('base64')
    if (found !== expected)
      throw new Error(`the download is damaged or was changed: its SHA-512 is ${found}, not ${expected}`)
  }
}
