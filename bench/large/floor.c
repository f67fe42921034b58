// The arithmetic of one round in native code, on vectors in memory. Prints its processor seconds, the least of three runs.
// Arguments: the number of parameters, and of members.
#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { block = 256 };

int main(int argc, char **argv) {
  if (argc != 3) return 2;
  const size_t d = atol(argv[1]) / block * block, n = atol(argv[2]);
  float *w = malloc(4 * d), *shared = malloc(4 * d), *u = malloc(4 * d), *p = calloc(n * d, 4), *scales = malloc(4 * d / block);
  uint8_t *levels = malloc(d / 2);
  double least = INFINITY, gram = 0;
  for (size_t k = 0; k < d; k++) w[k] = k % 1009;
  for (int run = 0; run < 3; run++) {
    const clock_t start = clock();
    // To the script and back.
    memcpy(shared, w, 4 * d);
    __asm__ volatile("" : : "r"(shared) : "memory");
    memcpy(u, shared, 4 * d);
    // The own update.
    for (size_t b = 0; b < d; b += block) {
      float x[block], largest = 1e-30f;
      for (int k = 0; k < block; k++) largest = fmaxf(largest, fabsf(x[k] = u[b + k] - p[b + k]));
      const float scale = scales[b / block] = largest / 7;
      for (int k = 0; k < block / 2; k++)
        levels[b / 2 + k] = ((int)rintf(x[2 * k] / scale) & 15) | (int)rintf(x[2 * k + 1] / scale) * 16;
    }
    // n updates move n positions.
    for (size_t j = 0; j < n; j++)
      for (size_t b = 0; b < d; b += block) {
        float *restrict to = p + j * d + b;
        const float scale = scales[b / block];
        for (int k = 0; k < block / 2; k++) {
          const int8_t byte = levels[b / 2 + k];
          to[2 * k] += scale * ((int8_t)(byte * 16) >> 4);
          to[2 * k + 1] += scale * (byte >> 4);
        }
      }
    // The Gram matrix of the differences in float64, then their weighted sum.
    for (size_t b = 0; b < d; b += block)
      for (size_t i = 0; i < n; i++)
        for (size_t j = i; j < n; j++)
          for (size_t k = b; k < b + block; k++) gram += (double)(w[k] - p[i * d + k]) * (w[k] - p[j * d + k]);
    for (size_t b = 0; b < d; b += block) {
      double sum[block] = {0};
      for (size_t j = 0; j < n; j++)
        for (int k = 0; k < block; k++) sum[k] += (w[b + k] - p[j * d + b + k]) / (j + 2.0);
      for (int k = 0; k < block; k++) w[b + k] -= sum[k];
    }
    least = fmin(least, (double)(clock() - start) / CLOCKS_PER_SEC);
  }
  // The second number keeps the compiler from dropping the work.
  printf("%f %g\n", least, gram + w[d / 2]);
}
