// The functions of libcurl. The library is loaded at its first use, so that only programs on
// Kubernetes need it, with the many libraries that it loads.
#ifndef TENURE_BACKENDS_K8S_CURL_LIBRARY_H_
#define TENURE_BACKENDS_K8S_CURL_LIBRARY_H_

#include <curl/curl.h>
#include <dlfcn.h>
#include <openssl/crypto.h>

namespace tenure::k8s {

class CurlLibrary {
 private:
  template <typename Function>
  Function* Find(const char* name) {
    void* const function = handle_ == nullptr ? nullptr : dlsym(handle_, name);
    complete_ &= function != nullptr;
    return reinterpret_cast<Function*>(function);
  }
  // Debian's build on GnuTLS comes first, because it also works in a process that has BoringSSL.
  static void* Load() {
    void* const handle = dlopen("libcurl-gnutls.so.4", RTLD_NOW | RTLD_LOCAL);
    return handle != nullptr ? handle : dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  }
  // OpenSSL would free its state in exit(), while requests still run (OPENSSL_init_crypto(3)).
  // libcurl may have another OpenSSL than Tenure, which dlsym(3) finds among its dependencies.
  bool Init() const {
    if (void* const init = dlsym(handle_, "OPENSSL_init_crypto"))
      reinterpret_cast<decltype(OPENSSL_init_crypto)*>(init)(OPENSSL_INIT_NO_ATEXIT, nullptr);
    return global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  }

  void* const handle_ = Load();
  bool complete_ = true;

 public:
  // Null without libcurl 7.68 or later. Thread-safe.
  static const CurlLibrary* Get() {
    static const CurlLibrary* const library = new CurlLibrary();
    static const bool usable = library->complete_ && library->Init();
    return usable ? library : nullptr;
  }

#define TENURE_CURL(name) \
  decltype(curl_##name)* const name = Find<decltype(curl_##name)>("curl_" #name)
  TENURE_CURL(global_init);
  TENURE_CURL(easy_init);
  TENURE_CURL(easy_setopt);
  TENURE_CURL(easy_getinfo);
  TENURE_CURL(easy_strerror);
  TENURE_CURL(easy_cleanup);
  TENURE_CURL(slist_append);
  TENURE_CURL(slist_free_all);
  TENURE_CURL(multi_init);
  TENURE_CURL(multi_add_handle);
  TENURE_CURL(multi_remove_handle);
  TENURE_CURL(multi_perform);
  TENURE_CURL(multi_poll);
  TENURE_CURL(multi_wakeup);
  TENURE_CURL(multi_info_read);
  TENURE_CURL(multi_cleanup);
#undef TENURE_CURL
};

}  // namespace tenure::k8s

#endif  // TENURE_BACKENDS_K8S_CURL_LIBRARY_H_
