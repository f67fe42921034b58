/** The platforms for which there is a wheel. */
import pins from '../node/pins.json' with { type: 'json' }

export interface PinnedPackage {
  readonly name: string
  readonly version: string
  readonly integrity: string
}

export interface Platform {
  readonly os: NodeJS.Platform
  readonly cpu: NodeJS.Architecture
  /** Names the oldest system on which Node.js, ONNX Runtime and libvips all load. */
  readonly tag: string
  /**
   * The npm package with the binary from nodejs.org. A clone gets the same one.
   *
   * A third party maintains it. Its digest is pinned, but not compared with nodejs.org.
   */
  readonly node: PinnedPackage
}

export const platforms: readonly Platform[] = [
  {
    os: 'linux',
    cpu: 'x64',
    tag: 'manylinux_2_28_x86_64',
    node: pins['linux-x64'],
  },
  {
    os: 'linux',
    cpu: 'arm64',
    tag: 'manylinux_2_28_aarch64',
    node: pins['linux-arm64'],
  },
  {
    os: 'darwin',
    cpu: 'arm64',
    tag: 'macosx_14_0_arm64',
    node: pins['darwin-arm64'],
  },
]

export const platformName = ({ os, cpu }: Platform): string => `${os}-${cpu}`
