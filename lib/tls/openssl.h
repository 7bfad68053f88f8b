// Owning pointers and conversions for OpenSSL's types. Only lib/tls and operator/pki may include this header.
#pragma once

#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <string_view>

namespace dohle::tls {

template <auto Free>
struct FreeWith {
  template <typename T>
  void operator()(T* object) const {
    Free(object);
  }
};

// A unique pointer that releases its object with the function `Free`.
template <typename T, auto Free>
using Owned = std::unique_ptr<T, FreeWith<Free>>;

using OwnedCertificate = Owned<X509, X509_free>;
using OwnedKey = Owned<EVP_PKEY, EVP_PKEY_free>;

inline const unsigned char* Unsigned(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}
inline unsigned char* WritableBytes(std::string& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}
inline std::string_view ViewOf(const unsigned char* bytes, int size) {
  return {reinterpret_cast<const char*>(bytes), static_cast<size_t>(size)};
}
inline std::string_view ViewOf(const ASN1_STRING* text) {
  return ViewOf(ASN1_STRING_get0_data(text), ASN1_STRING_length(text));
}

// Decodes `der` with one of OpenSSL's d2i functions. The caller owns the result, which is null if the bytes
// are invalid.
template <typename T>
T* FromDer(T* (*decode)(T**, const unsigned char**, long), std::string_view der) {
  const unsigned char* position = Unsigned(der);
  return decode(nullptr, &position, static_cast<long>(der.size()));
}

// Encodes `object` with one of OpenSSL's i2d functions. Returns an empty string if that fails.
template <typename T>
std::string ToDer(int (*encode)(const T*, unsigned char**), const T* object) {
  unsigned char* bytes = nullptr;
  const int size = encode(object, &bytes);
  if (size <= 0) return "";
  std::string der(ViewOf(bytes, size));
  OPENSSL_free(bytes);
  return der;
}

// Returns the reason of the oldest error in this thread's error queue, and empties the queue.
std::string TakeOpenSslError();

// Returns the dotted form of an object identifier, such as "2.5.4.3".
std::string DottedOid(const ASN1_OBJECT* oid);

}  // namespace dohle::tls
