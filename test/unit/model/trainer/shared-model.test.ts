import assert from 'node:assert/strict'
import { existsSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname } from 'node:path'
import { test } from 'node:test'
import { SharedModel } from '../../../../src/model/trainer/shared-model.ts'
import { freeBytes } from '../../../../src/util/machine/disk-space.ts'

const skip = !existsSync('/dev/shm') && 'this system has no /dev/shm'

test('the shared model is in /dev/shm only if twice its size is free there', { skip }, async () => {
  // The files are sparse, so they take no room.
  const folderFor = async (shareOfFree: number) => {
    const model = await SharedModel.create(Math.floor(shareOfFree * freeBytes(statfsSync('/dev/shm'))))
    await model.close()
    return dirname(model.path)
  }
  assert.equal(await folderFor(0.4), '/dev/shm')
  assert.equal(await folderFor(0.6), tmpdir())
})
