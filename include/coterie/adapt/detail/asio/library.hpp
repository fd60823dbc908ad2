// SPDX-License-Identifier: BSL-1.0
#pragma once

// Chooses between standalone Asio and Boost.Asio. A program that defines COTERIE_BOOST_ASIO, in all of its translation
// units, gets Boost.Asio. Inside coterie::adapt, `asio` names the library that was chosen.

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/error.hpp>  // IWYU pragma: export
#include <boost/asio/version.hpp>
#include <boost/system/error_code.hpp>
#define COTERIE_DETAIL_ASIO_VERSION BOOST_ASIO_VERSION
#else
#include <asio/error.hpp>  // IWYU pragma: export
#include <asio/error_code.hpp>
#include <asio/version.hpp>  // IWYU pragma: keep
#define COTERIE_DETAIL_ASIO_VERSION ASIO_VERSION
#endif

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

#ifdef COTERIE_BOOST_ASIO
namespace asio = ::boost::asio;
#endif

namespace detail {

#ifdef COTERIE_BOOST_ASIO
using asio_error_code = ::boost::system::error_code;
#else
using asio_error_code = ::asio::error_code;
#endif

}  // namespace detail
}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
