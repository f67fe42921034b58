/** Changes stored files as a failing disk does, or as a member does on purpose. */

export function flipped(file: Uint8Array, position: number): Buffer {
  return Buffer.from(file.with(position, Number(file.at(position)) ^ 1))
}

/** Returns a safetensors file whose content can be changed unnoticed, like one of an earlier release. */
export function withoutChecksum(file: Buffer): Buffer {
  const text = file.toString('latin1').replace('"gmac"', '"none"')
  return Buffer.from(text.replace(/[ \t]{32}\}/, '}'.padEnd(33)), 'latin1')
}
