#include <math.h>
#include <pthread.h>

// Shared libraries keep the system's functions, and a static C library overrides these.
#define OWN __attribute__((weak, visibility("hidden")))

// hypotl has only its first symbol version.
OWN double hypot(double x, double y) { return (double)hypotl(x, y); }
OWN float hypotf(float x, float y) { return (float)hypotl(x, y); }

// std::condition_variable::wait(std::unique_lock<std::mutex> &), for Foundation's ICU. In the ABI of
// libstdc++ the variable is a pthread_cond_t, and the lock begins with a pointer to its mutex.
OWN void _ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE(
    pthread_cond_t *condition, pthread_mutex_t **lock) {
    pthread_cond_wait(condition, *lock);
}
