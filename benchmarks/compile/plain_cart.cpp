// SPDX-License-Identifier: BSL-1.0

// The program of cart.cpp on std::set. It is the baseline of that program's compile time.

#include <iostream>
#include <set>
#include <string>

int main() {
    std::set<std::string> phone;
    phone.insert("apples");
    phone.insert("milk");
    std::set<std::string> laptop = phone;

    phone.erase("apples");
    phone.erase("milk");
    laptop.insert("apples");
    laptop.insert("bread");

    phone.insert(laptop.begin(), laptop.end());
    laptop.insert(phone.begin(), phone.end());
    for (const std::string& item : phone) std::cout << item << '\n';
    for (const std::string& item : laptop) std::cout << item << '\n';
}
