// The part of CUDA's runtime that the provider needs to start: one card, whose memory is all zeros. No kernel runs.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// The start of `cudaDeviceProp` in CUDA 13.
struct properties {
  char name[256], uuid[16], luid[8];
  unsigned node_mask;
  size_t memory, shared_memory_per_block;
  int registers_per_block, warp_size;
  size_t pitch;
  int threads_per_block, block_size[3], grid_size[3];
  size_t constant_memory;
  int major, minor;
  size_t alignments[2];
  int processors;
};

int cudaGetDeviceProperties(struct properties *card) {
  *card = (struct properties){
      .name = "No card", .memory = 1L << 34, .shared_memory_per_block = 49152, .warp_size = 32,
      .threads_per_block = 1024, .block_size = {1024, 1024, 64}, .grid_size = {1 << 30, 65535, 65535},
      .major = 8, .processors = 100};
  return 0;
}

int cudaGetDeviceCount(int *count) { *count = 1; return 0; }
int cudaGetDevice(int *device) { *device = 0; return 0; }
int cudaRuntimeGetVersion(int *version) { *version = 13000; return 0; }
int cudaMemGetInfo(size_t *free, size_t *total) { *free = *total = 1L << 34; return 0; }
int cudaStreamIsCapturing(void *stream, int *status) { *status = 0; return 0; }

int cudaMalloc(void **memory, size_t bytes) { return posix_memalign(memory, 256, bytes); }
int cudaMallocHost(void **memory, size_t bytes) { return cudaMalloc(memory, bytes); }
int cudaFree(void *memory) { free(memory); return 0; }
int cudaFreeHost(void *memory) { return cudaFree(memory); }

enum { device_to_host = 2 };
int cudaMemcpy(void *to, const void *from, size_t bytes, int kind) {
  if (kind == device_to_host) memset(to, 0, bytes);
  return 0;
}
int cudaMemcpyAsync(void *to, const void *from, size_t bytes, int kind) { return cudaMemcpy(to, from, bytes, kind); }

// Appends the value of NVIDIA_TF32_OVERRIDE to the file TF32_NOTES, when a process loads CUDA.
__attribute__((constructor)) static void note_tf32(void) {
  const char *path = getenv("TF32_NOTES"), *value = getenv("NVIDIA_TF32_OVERRIDE");
  FILE *notes = path ? fopen(path, "a") : NULL;
  if (!notes) return;
  fprintf(notes, "%s\n", value ? value : "unset");
  fclose(notes);
}
