# Finds every third-party library. tests/tidy/rules/third_party.txt lists the files that may use each one.
find_package(Threads REQUIRED)
find_package(absl REQUIRED)
# Abseil consists of dozens of small libraries, and loading them would dominate the start-up time of a program. The
# static archives are therefore linked where they exist.
get_property(imported DIRECTORY PROPERTY IMPORTED_TARGETS)
foreach(target IN LISTS imported)
  get_target_property(shared ${target} IMPORTED_LOCATION_NONE)
  if(target MATCHES "^absl::" AND shared MATCHES "\\.so")
    string(REGEX REPLACE "\\.so.*$" ".a" archive "${shared}")
    if(EXISTS "${archive}")
      set_target_properties(${target} PROPERTIES IMPORTED_LOCATION_NONE "${archive}")
    endif()
  endif()
endforeach()
find_package(fmt REQUIRED)
find_package(spdlog REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(CJOSE REQUIRED IMPORTED_TARGET cjose)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(PUGIXML REQUIRED IMPORTED_TARGET pugixml)
pkg_check_modules(CURL REQUIRED libcurl>=7.87)  # Only its header is used. The library is loaded at run time.
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(XXHASH REQUIRED libxxhash)
add_library(xxhash_header INTERFACE)
target_include_directories(xxhash_header SYSTEM INTERFACE ${XXHASH_INCLUDE_DIRS})
pkg_check_modules(RE2 REQUIRED IMPORTED_TARGET re2)
# RE2 asks for -pthread, which glibc no longer needs and which would not match the precompiled headers.
set_target_properties(PkgConfig::RE2 PROPERTIES INTERFACE_COMPILE_OPTIONS "")
pkg_check_modules(KRB5 REQUIRED IMPORTED_TARGET krb5-gssapi krb5)
# CMake moves the option -isystem between these variables, but does not cache the result. Its second run would therefore
# generate other commands, and compile everything that depends on Kerberos again.
foreach(name KRB5_CFLAGS_OTHER KRB5_INCLUDE_DIRS)
  set(${name} "${${name}}" CACHE INTERNAL "")
endforeach()
# On Debian, pkg-config names a private directory. It would become the programs' RUNPATH, which lintian refuses.
find_library(GSSAPI_KRB5_LIBRARY gssapi_krb5 PATHS ${KRB5_LIBRARY_DIRS} REQUIRED)
find_library(KRB5_CORE_LIBRARY krb5 PATHS ${KRB5_LIBRARY_DIRS} REQUIRED)
set_target_properties(PkgConfig::KRB5 PROPERTIES
  INTERFACE_LINK_LIBRARIES "${GSSAPI_KRB5_LIBRARY};${KRB5_CORE_LIBRARY}")
find_package(CLI11 REQUIRED)
find_library(SNAPPY_LIBRARY snappy REQUIRED)
# Only `dohle` links these two. Protobuf must be a shared library, because a static one would lose the well-known types.
find_library(AVRO_LIBRARY avro REQUIRED)
find_library(PROTOBUF_LIBRARY libprotobuf.so REQUIRED)
find_path(PROTOZERO_INCLUDE_DIR protozero/pbf_reader.hpp REQUIRED)  # The library consists of headers.
# `dohle ui` embeds this script. It is the same for all architectures, so it does not come from a sysroot.
find_file(CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js NO_CMAKE_FIND_ROOT_PATH REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(cpprestsdk REQUIRED)  # target cpprestsdk::cpprest

if(DOHLE_TESTS)
  find_package(GTest REQUIRED)
  find_package(rapidcheck REQUIRED)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
endif()
